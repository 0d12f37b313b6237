#!/usr/bin/env bash
# download.sh LOG SOURCE WHAT COMMAND…: runs a command that downloads WHAT from SOURCE, up to three times. The launcher uses it too.
# Progress goes to standard output. A failure exits with 3, and the last two lines of standard error are the problem and its fix.
set -euo pipefail
trap 'exit 130' INT

log=$1 source=$2 what=$3 tries=3
shift 3

fail() { # PROBLEM FIX
  tail -n 12 "$log" | awk 1 >&2
  printf 'regent: %s\nregent:   %s\n' "$1" "$2" >&2
  exit 3
}

# Prints the last line of the log every ten seconds, until standard input closes.
report_progress() {
  local start=$SECONDS line
  while read -r -t 10 || [ $? -gt 128 ]; do
    line=$(tail -n 1 "$log" | tr -d '\000-\037')
    echo "$source … $((SECONDS - start)) s${line:+: ${line:0:80}}"
  done
}

# Exits if the cause is on this machine, where a retry cannot help.
report_local_failure() {
  local cause fix
  case $(<"$log") in
    *ENOSPC* | *'No space left on device'* | *'enough free space'*) cause='the disk is full' fix='Free some space.' ;;
    *'code EROFS'* | *'code EACCES'*' path '*) cause='a folder is not writable' fix='Correct the permissions of the path above.' ;;
    *'code EUSAGE'*)
      cause='package-lock.json does not match package.json' fix='Restore both files, or update the lock file with npm install.'
      ;;
    *'remove is disabled'*)
      cause='an installed package conflicts' fix='Remove the package that apt-get names above, if you do not need it.'
      ;;
    *'no Python with venv'*)
      cause='python3 or its module venv is missing' fix='Install them. On Debian, as root: apt-get install python3-venv'
      ;;
    *) return 0 ;;
  esac
  fail "cannot install $what: $cause" "$fix"
}

mkdir -p "${log%/*}"
for ((attempt = 1; attempt <= tries; attempt++)); do
  # report_local_failure matches untranslated messages.
  if { LC_ALL=C "$@" >"$log" 2>&1 </dev/null 7>&-; } 7> >(report_progress); then
    grep "^warning: could not disable" "$log" || true
    exit 0
  fi
  report_local_failure
  [ "$attempt" = "$tries" ] || sleep 2
done
fail "$source failed $tries times; missing: $what" "Check the network and that source, then repeat the command. The full output is in $log."

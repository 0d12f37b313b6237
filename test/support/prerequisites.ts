/** A test whose tool is missing fails. It is skipped only if the runner could not install the tool, or if the user asks for that. */

/** The value for a test's `skip` option. If a tool is missing and skipping is not allowed, the test runs and fails. */
export function skipUnless(isPresent: boolean, reason: string): string | false {
  if (isPresent) return false;
  if (process.getuid?.() !== 0 || process.env['REGENT_TEST_SKIP_MISSING'] === '1') return reason;
  process.emitWarning(`${reason}. \`./regent test\` installs it; REGENT_TEST_SKIP_MISSING=1 skips the tests that need it.`);
  return false;
}

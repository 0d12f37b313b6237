#!/usr/bin/env bash
# Runs on the Docker host. Imports the base image, and creates an account with a checkout.
set -euo pipefail
cd /var/tmp

# The image verifies package sources as the test machine does, which may use a private CA or a snapshot mirror.
tar --append --file base.tar --mode=644 --transform='s|apt.conf|etc/apt/&|' ./authorities.pem ./apt.conf
docker import --change 'ENV NODE_EXTRA_CA_CERTS=/authorities.pem PIP_CERT=/authorities.pem SSL_CERT_FILE=/authorities.pem' base.tar test-base

# With the id 1000, a notebook folder would need no idmapped mount.
useradd --create-home --uid 1234 --groups docker user
mkdir /home/user/regent
cd /home/user/regent
tar --extract --file /var/tmp/checkout.tar
# The checkout has Windows line endings, and modes that the launcher would refuse.
grep -rlIZ '' . | xargs -0 sed -i 's/$/\r/'
chmod -R 777 .
echo BASE_IMAGE=test-base >.env
chown -R user: .

#!/usr/bin/env bash
# Creates a customer's tenant, and writes a token for its applications to TENANT.jwt.
# Usage: onboard.sh TENANT MESSAGES_PER_SECOND, with a super user's token in MERIDIAN_AUTH_TOKEN.
set -euo pipefail
tenant=$1
rate=$2

# Limit the topics and the storage of every tenant that you do not trust.
meridian admin tenants create "$tenant" --quota "publish-messages=$rate,topics=20,stored-bytes=1G"
meridian admin namespaces create "$tenant/events"

# The customer's role can produce and consume in this namespace, and do nothing else.
meridian admin namespaces grant-permission "$tenant/events" --role "$tenant-app" --actions produce,consume
umask 077
meridian token create --secret-key secret.key --subject "$tenant-app" --expiry 90d > "$tenant.jwt"

echo "$tenant may publish $rate messages per second; its token is in $tenant.jwt"

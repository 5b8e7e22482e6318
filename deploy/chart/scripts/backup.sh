# Saves a backup in /backups, and keeps the newest $KEEP. Arguments go to `quorate backup`.
set -eu
cd /backups

# A job that was killed leaves an incomplete file behind.
rm -f -- *.backup.part
quorate backup "$(date -u +%Y-%m-%dT%H-%M-%SZ).backup" "$@"

# This line is reached only after a successful backup, so failures never use up the good ones.
printf '%s\n' *.backup | sort -r | tail -n "+$((KEEP + 1))" | xargs rm -f --

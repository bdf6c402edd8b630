#!/bin/sh
# Copies this host's files to /etc/paycore, for root and the group paycore. It starts nothing and overwrites nothing.
set -eu
target=${DESTDIR:-}/etc/paycore
files="@FILES@"
cd "$(dirname "$0")"

for file in $files; do
    if [ -e "$target/$file" ] && ! cmp -s "$file" "$target/$file"; then
        echo "$target/$file exists and differs; nothing was installed" >&2
        exit 73
    fi
done
for file in $files; do
    install -D -g paycore -m 640 "$file" "$target/$file"
done
echo "installed in $target: $files"

#!/bin/sh
# Copies this host's files to /etc/paycore, for root and the group paycore. It starts nothing, and overwrites only a
# certificate that was renewed.
set -eu
target=${DESTDIR:-}/etc/paycore
files="@FILES@"
cd "$(dirname "$0")"

refuse() {
    echo "$1; nothing was installed" >&2
    exit 73
}

# A renewed certificate is for the installed private key, and was written after the installed certificate.
is_renewed() {
    [ "$1" != "${1%.pem}" ] && cmp -s "${1%.pem}.key" "$target/${1%.pem}.key" && ! [ "$target/$1" -nt "$1" ]
}

# scp copies into a folder that exists, and leaves the old files on top.
for newer in */install; do
    [ ! -e "$newer" ] || refuse "$PWD holds a second copy in ${newer%/install}; remove $PWD and copy the folder again"
done
wanted=
for file in $files; do
    if [ -e "$target/$file" ] && ! cmp -s "$file" "$target/$file"; then
        # The operator adds a gateway's flags to this file.
        if [ "$file" = gateway.env ] && grep -qxFf "$file" "$target/$file"; then continue; fi
        is_renewed "$file" || refuse "$target/$file exists and differs"
    fi
    wanted="$wanted $file"
done
for file in $wanted; do
    install -D -g paycore -m 640 "$file" "$target/$file"
done
echo "installed in $target:$wanted"

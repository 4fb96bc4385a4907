# shellcheck shell=bash
# PostgreSQL for the tests of data steps. Installing Debian's package would start a server, so it is only unpacked.
if ! compgen -G 'build/postgresql/usr/lib/postgresql/*/bin/psql' >/dev/null; then
  echo "== unpacking PostgreSQL into build/postgresql"
  rm -rf build/postgresql
  mkdir -p build/postgresql
  cd build/postgresql || exit
  major=$(apt-cache depends postgresql | sed -n 's/.*: postgresql-\([0-9]\+\)$/\1/p')
  apt-get -qq download "postgresql-$major" "postgresql-client-$major" 2>download.log || {
    cat download.log >&2
    echo "Downloading failed; run 'apt-get update' as root, and try again" >&2
    exit 1
  }
  for package in ./*.deb; do
    dpkg-deb --extract "$package" .
  done
  rm ./*.deb download.log
fi

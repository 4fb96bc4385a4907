# shellcheck shell=bash
# PostgreSQL for the tests of data steps. Installing Debian's package would start a server, so it is only unpacked.
if [ ! -x build/postgresql/usr/lib/postgresql/15/bin/psql ]; then
  echo "== unpacking PostgreSQL into build/postgresql"
  rm -rf build/postgresql
  mkdir -p build/postgresql
  cd build/postgresql || exit
  apt-get -qq download postgresql-15 postgresql-client-15 2>download.log || {
    cat download.log >&2
    echo "Downloading failed; run 'apt-get update' as root, and try again" >&2
    exit 1
  }
  for package in postgresql-15_*.deb postgresql-client-15_*.deb; do
    dpkg-deb --extract "$package" .
  done
  rm ./*.deb download.log
fi

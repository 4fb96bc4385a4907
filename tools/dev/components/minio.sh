# shellcheck shell=bash
# MinIO, the S3 service for the tests of the blob store. Debian has no package of it.
if [ ! -x build/minio/bin/minio ]; then
  if command -v micromamba >/dev/null; then
    echo "== installing MinIO into build/minio"
    rm -rf build/minio
    micromamba create --yes --quiet --prefix "$PWD/build/minio" --channel conda-forge minio-server=2025.01.20.14.49.07
  else
    echo "== micromamba is not installed: the tests against MinIO will be skipped"
  fi
fi

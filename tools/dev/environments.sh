# shellcheck shell=bash
# Python environments under build/, for scripts that run in the root of the checkout.

# install_uv DIRECTORY creates a Python environment with the uv of tools/dev/uv.txt.
install_uv() {
  local folder=$1
  cmp -s tools/dev/uv.txt "$folder/installed.txt" && return
  echo "== installing uv into $folder"
  python3 -m venv --clear "$folder"
  "$folder/bin/python" -m pip install --quiet --disable-pip-version-check --only-binary uv -r tools/dev/uv.txt
  cp tools/dev/uv.txt "$folder/installed.txt"
}

# make_environment NAME [LIST] installs LIST, or tools/dev/NAME.txt, into build/NAME. It compiles the bytecode, which sandboxed steps cannot write.
make_environment() {
  local folder=build/$1 list=${2:-tools/dev/$1.txt}
  cmp -s "$list" "$folder/installed.txt" && return
  install_uv build/uv
  echo "== installing $list into $folder"
  rm -rf "$folder"
  python3 -m venv --without-pip "$folder"
  # uv does not read pip's settings, so pass on the index of a machine that has its own.
  local index=${UV_DEFAULT_INDEX:-${PIP_INDEX_URL:-$(build/uv/bin/pip config get global.index-url 2>/dev/null || true)}}
  build/uv/bin/uv pip install --quiet --no-config --compile-bytecode --python "$folder/bin/python" ${index:+--default-index "$index"} -r "$list"
  cp "$list" "$folder/installed.txt"
}

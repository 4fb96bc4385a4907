// The build works with Node.js 18, but Vitest, Playwright and the linters do not.
/* global console, process */
const [major, minor] = process.versions.node.split('.').map(Number);
if (major < 20 || (major === 20 && minor < 19)) {
  console.error(
    `The tests and the lint of the web UI need Node.js 20.19 or newer; found ${process.versions.node}.`,
  );
  // CTest reports this code as a skipped test.
  process.exit(process.env.TUTTI_STRICT_SKIPS ? 1 : 77);
}

import { defineConfig } from '@playwright/test';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const BROWSERS = ['chromium', 'chromium-browser', 'google-chrome'];
const HEADLESS_SHELL = 'chromium-headless-shell';

/** Launches the first of these programs that is installed. */
function browser(...names: string[]) {
  const directories = (process.env.PATH ?? '').split(delimiter);
  const executablePath = names
    .flatMap((name) => directories.map((directory) => join(directory, name)))
    .find(existsSync);
  if (!executablePath)
    throw new Error(`The browser tests need ${HEADLESS_SHELL} or chromium on the PATH.`);
  return { launchOptions: { executablePath, args: ['--disable-gpu'] } };
}

// The headless shell has the same engine, and needs less than half the CPU time.
const headlessShell = browser(HEADLESS_SHELL, ...BROWSERS);

export default defineConfig({
  testDir: 'tests',
  workers: 1,
  // Short output, so that a truncated log still shows the failures.
  reporter: 'dot',
  timeout: 180_000,
  expect: { timeout: 30_000 },
  use: {
    ...browser(...BROWSERS, HEADLESS_SHELL),
    actionTimeout: 30_000,
    viewport: { width: 1440, height: 900 },
    timezoneId: 'Europe/Berlin',
    screenshot: 'only-on-failure',
  },
  projects: [
    { name: 'tests', testMatch: '*.spec.ts', grepInvert: /@nightly/, use: headlessShell },
    { name: 'nightly', testMatch: '*.spec.ts' },
    { name: 'benchmark', testMatch: '*.bench.ts', timeout: 900_000 },
    { name: 'screenshots', testMatch: 'screenshots.ts', timeout: 900_000 },
  ],
});

import { defineConfig } from '@playwright/test';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';

const folders = (process.env.PATH ?? '').split(delimiter);
const executablePath = ['chromium', 'chromium-browser', 'google-chrome']
  .flatMap((name) => folders.map((folder) => join(folder, name)))
  .find(existsSync);
if (!executablePath) throw new Error('The browser tests need chromium on the PATH.');

export default defineConfig({
  testDir: 'tests',
  workers: 1,
  // Short output, so that a truncated log still shows the failures.
  reporter: 'dot',
  timeout: 180_000,
  expect: { timeout: 30_000 },
  use: {
    launchOptions: { executablePath, args: ['--disable-gpu'] },
    actionTimeout: 30_000,
    viewport: { width: 1440, height: 900 },
    timezoneId: 'Europe/Berlin',
    screenshot: 'only-on-failure',
  },
  projects: [
    { name: 'tests', testMatch: '*.spec.ts', grepInvert: /@nightly/ },
    { name: 'nightly', testMatch: '*.spec.ts' },
    { name: 'benchmark', testMatch: '*.bench.ts', timeout: 900_000 },
    { name: 'screenshots', testMatch: 'screenshots.ts', timeout: 900_000 },
  ],
});

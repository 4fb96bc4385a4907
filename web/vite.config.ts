/// <reference types="vitest/config" />
import { readFileSync } from 'node:fs';
import license, { type Dependency } from 'rollup-plugin-license';
import { defineConfig, type Plugin } from 'vite';

function notice({ name, version, license, licenseText, noticeText }: Dependency): string {
  return [`## ${name} - ${version} (${license})`, licenseText?.trim(), noticeText?.trim()]
    .filter(Boolean)
    .join('\n\n');
}

/** Writes `licenses.txt`, with the notices of the bundled libraries. */
function licenses(): Plugin[] {
  let notices: string[] = [];
  const output = (libraries: Dependency[]) => void (notices = libraries.map(notice).sort());
  return [
    license({ sourcemap: false, thirdParty: { output } }),
    {
      name: 'licenses-file',
      generateBundle() {
        // The plugin sees only scripts that are imported as code.
        const font = readFileSync('node_modules/@fontsource-variable/inter/LICENSE', 'utf8').trim();
        const plotly = readFileSync(
          'node_modules/plotly.js-cartesian-dist-min/LICENSE',
          'utf8',
        ).trim();
        const source =
          ['# Licenses', ...notices, '## plotly.js (MIT)', plotly, '## Inter (OFL-1.1)', font].join(
            '\n\n',
          ) + '\n';
        this.emitFile({ type: 'asset', fileName: 'licenses.txt', source });
      },
    },
  ];
}

// Vite 6 is the last version that runs on Node.js 18, which Debian 12 has.
export default defineConfig(({ command }) => ({
  plugins: licenses(),
  esbuild: command === 'build' ? { jsxImportSource: '/src/lib/prefix' } : {},
  // The server adds its path prefix to the links in index.html. All others are relative.
  experimental: { renderBuiltUrl: (_, { hostType }) => ({ relative: hostType !== 'html' }) },
  build: {
    target: ['chrome111', 'edge111', 'firefox114', 'safari16.4'],
    cssCodeSplit: false,
    reportCompressedSize: false,
    chunkSizeWarningLimit: 1600,
    rollupOptions: {
      // The libraries' "use client" is for rendering on a server, which does not happen here.
      onwarn: (warning, warn) => warning.code === 'MODULE_LEVEL_DIRECTIVE' || warn(warning),
    },
  },
  server: {
    fs: { allow: ['.', '../docs', '../config'] },
    proxy: { '^/(api|auth)/': { target: process.env.TUTTI_SERVER ?? 'http://127.0.0.1:8080' } },
  },
  test: { include: ['src/**/*.test.{ts,tsx}'], isolate: false, maxWorkers: 1, testTimeout: 60_000 },
}));

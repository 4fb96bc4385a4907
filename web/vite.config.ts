/// <reference types="vitest/config" />
import { defineConfig } from 'vite';

export default defineConfig({
  build: {
    cssCodeSplit: false,
    license: { fileName: 'licenses.txt' },
    reportCompressedSize: false,
    chunkSizeWarningLimit: 700,
    rolldownOptions: {
      // The libraries' "use client" is for rendering on a server, which does not happen here.
      onwarn: (warning, warn) => warning.code === 'MODULE_LEVEL_DIRECTIVE' || warn(warning),
    },
  },
  server: {
    fs: { allow: ['.', '../docs'] },
    proxy: { '^/(api|auth)/': { target: process.env.TUTTI_SERVER ?? 'http://127.0.0.1:8080' } },
  },
  test: { include: ['src/**/*.test.{ts,tsx}'], isolate: false, maxWorkers: 1, testTimeout: 60_000 },
});

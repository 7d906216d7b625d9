import { svelte } from '@sveltejs/vite-plugin-svelte';
import { defineConfig, type ViteUserConfig } from 'vitest/config';

/** Where `npm run dev` finds the API: a running lab, or the mock server of `npm run mock`. */
const api = process.env.WOLFDEN_URL ?? 'http://127.0.0.1:7820';

/** The drawing alone, as one script and one style, which the reports of the command line carry inside: `vite build --mode report`. */
const report: ViteUserConfig = {
  plugins: [svelte()],
  build: {
    target: 'es2022',
    emptyOutDir: false,
    copyPublicDir: false,
    lib: {
      entry: 'src/report/main.ts',
      formats: ['iife'],
      name: 'report',
      fileName: () => 'report.js',
      cssFileName: 'report',
    },
  },
};

const page: ViteUserConfig = {
  // The page also works as plain files, from any folder.
  base: './',
  plugins: [svelte()],
  worker: { format: 'es' },
  // Everything the page needs lies in dist/, so that it can be embedded in the binary and works without a network.
  build: { target: 'es2022', assetsInlineLimit: 0, chunkSizeWarningLimit: 400 },
  server: {
    host: '127.0.0.1',
    // The API lets in who has the token of the cluster; the proxy shows it for the page.
    proxy: {
      '/api': {
        target: api,
        changeOrigin: true,
        headers: { authorization: `Bearer ${process.env.WOLFDEN_TOKEN ?? ''}` },
      },
    },
  },
  // A long scenario takes its time on a machine that has other things to do.
  test: { include: ['tests/**/*.test.ts'], testTimeout: 60_000 },
};

export default defineConfig(({ mode }) => (mode === 'report' ? report : page));

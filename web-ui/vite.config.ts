import { readFileSync } from 'node:fs';
import { svelte } from '@sveltejs/vite-plugin-svelte';
import { defineConfig, type Plugin, type ViteUserConfig } from 'vitest/config';

/** Where `npm run dev` finds the API: a running lab. */
const api = process.env.WOLFDEN_URL ?? 'http://127.0.0.1:7820';

/**
 * The timeline drawing as one script and one stylesheet, embedded in CLI reports:
 * `vite build --mode report`.
 */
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

/** The front page of the site: `vite build --mode site`, which site/build/main.mjs runs. */
const site: ViteUserConfig = {
  root: 'site',
  base: './',
  plugins: [svelte({ configFile: '../svelte.config.js' })],
  worker: { format: 'es' },
  // Its worker finds engine.wasm one folder up, so it shares that file with the dashboard in
  // `play`.
  build: { target: 'es2022', assetsDir: 'play/assets', assetsInlineLimit: 0, emptyOutDir: false },
};

/**
 * `import text from 'x.scenario?script'`: the script without its expected log, which is most of the
 * file.
 */
const scenarioScripts: Plugin = {
  name: 'scenario-scripts',
  load(id) {
    if (!id.endsWith('.scenario?script')) return null;
    const [script = ''] = readFileSync(id.slice(0, -'?script'.length), 'utf8').split(/^---$/m);
    return `export default ${JSON.stringify(`${script.trimEnd()}\n`)};`;
  },
};

const page: ViteUserConfig = {
  // The page also works as plain files, from any folder.
  base: './',
  plugins: [svelte(), scenarioScripts],
  worker: { format: 'es' },
  // dist/ is self-contained, so that it can be embedded in the binary and works offline.
  // The licences of what it bundles go to dist/.vite/license.md, and from there into the packages.
  build: { target: 'es2022', assetsInlineLimit: 0, chunkSizeWarningLimit: 400, license: true },
  server: {
    host: '127.0.0.1',
    // The API requires the cluster's token; the proxy adds it to each request.
    proxy: {
      '/api': {
        target: api,
        changeOrigin: true,
        headers: { authorization: `Bearer ${process.env.WOLFDEN_TOKEN ?? ''}` },
      },
    },
  },
  // Long scenarios are slow on a busy machine.
  test: { include: ['tests/**/*.test.{ts,mjs}'], testTimeout: 300_000 },
};

export default defineConfig(({ mode }) => ({ report, site })[mode] ?? page);

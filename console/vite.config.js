import { readFileSync } from 'node:fs';
import { svelte } from '@sveltejs/vite-plugin-svelte';
import { defineConfig } from 'vite';

// The licences of the bundled libraries ask for their notices in every copy.
const notices = ['svelte/LICENSE.md', 'uqr/LICENSE'].map(
  (file) => `${file}\n\n${readFileSync(new URL(`node_modules/${file}`, import.meta.url), 'utf8')}`,
);

export default defineConfig({
  base: '/console/',
  // Class names must not depend on where the checkout is.
  plugins: [svelte({ configFile: false, compilerOptions: { runes: true, cssHash: ({ css, hash }) => `s-${hash(css)}` } })],
  server: { proxy: { '/v1': process.env.PAYCORE_HTTP ?? 'http://127.0.0.1:7200' } },
  build: {
    // The gateway embeds these files under fixed names.
    outDir: '../crates/ingress/console',
    emptyOutDir: true,
    modulePreload: false,
    rolldownOptions: {
      checks: { bundlerTimings: false },
      output: { entryFileNames: 'console.js', assetFileNames: 'console[extname]', postFooter: `/*\n${notices.join('\n')}*/` },
    },
  },
});

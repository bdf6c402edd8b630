import { readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { svelte } from '@sveltejs/vite-plugin-svelte';
import { defineConfig } from 'vite';

// The licences of the bundled libraries ask for their notices in every copy.
const notices = ['svelte/LICENSE.md', 'uqr/LICENSE'].map(
  (file) => `${file}\n\n${readFileSync(new URL(`node_modules/${file}`, import.meta.url), 'utf8')}`,
);

const gateway = process.env.PAYCORE_HTTP ?? 'http://127.0.0.1:7200';

// `--mode wallet` selects the wallet instead of the console.
export default defineConfig(({ mode }) => {
  const app = mode === 'wallet' ? 'wallet' : 'console';
  return {
    root: resolve(import.meta.dirname, app === 'wallet' ? 'wallet' : '.'),
    base: `/${app}/`,
    // Class names must not depend on where the checkout is.
    plugins: [svelte({ configFile: false, compilerOptions: { runes: true, cssHash: ({ css, hash }) => `s-${hash(css)}` } })],
    server: { proxy: { '/v1': gateway, '/wallet/settings.json': gateway } },
    build: {
      // The gateway embeds these files under fixed names.
      outDir: resolve(import.meta.dirname, '../crates/ingress', app),
      emptyOutDir: true,
      modulePreload: false,
      rolldownOptions: {
        checks: { bundlerTimings: false },
        output: { entryFileNames: `${app}.js`, assetFileNames: `${app}[extname]`, postFooter: `/*\n${notices.join('\n')}*/` },
      },
    },
  };
});

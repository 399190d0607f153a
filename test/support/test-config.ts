import { defineConfig, type Plugin, type ViteUserConfig } from 'vitest/config';

/**
 * Vitest implements each export as a getter on a dictionary object, which V8 cannot inline. Our modules have no import cycles and
 * no mutable exports, so once a module has run, its exports can become plain values. Using an object as a prototype makes V8
 * switch it from a dictionary to fast properties.
 */
const FIX_EXPORTS = `
for (const name of Object.keys(__vite_ssr_exports__)) Object.defineProperty(__vite_ssr_exports__, name, { value: __vite_ssr_exports__[name] });
for (let i = 0, child = Object.create(__vite_ssr_exports__); i < 20; i++) child.none;`;

const plainExports: Plugin = {
  name: 'plain-exports',
  enforce: 'post',
  transform: (code, id) => (/(?<!spec)\.ts$/.test(id) ? { code: code + FIX_EXPORTS, map: null } : null),
};

/** Returns a vitest configuration that compiles the sources as the build does. */
export const testConfig = (test: ViteUserConfig['test']): ViteUserConfig =>
  defineConfig({
    plugins: [plainExports],
    resolve: { tsconfigPaths: true },
    oxc: { decorator: { legacy: true, emitDecoratorMetadata: true } },
    // See `disableFastApiCalls` for the flag.
    test: { globals: true, execArgv: ['--no-turbo-fast-api-calls'], ...test },
  });

import { defineConfig, type ViteUserConfig } from 'vitest/config';

/** Returns a vitest configuration that compiles the sources as the build does. */
export const testConfig = (test: ViteUserConfig['test']): ViteUserConfig =>
  defineConfig({
    resolve: { tsconfigPaths: true },
    oxc: { decorator: { legacy: true, emitDecoratorMetadata: true } },
    test: { globals: true, ...test },
  });

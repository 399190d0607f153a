import { readdirSync } from 'node:fs';

/** Users may add programs of their own to this folder. */
const EXAMPLES = readdirSync(new URL('../examples', import.meta.url)).filter((file) => /^[^.].*(?<!spec)\.ts$/.test(file));

/** Marks a bundle for browsers, which has a configuration of its own in rspack.config.mjs. */
const BROWSER = null;

/**
 * The entry point of each bundle in dist/apps, keyed by bundle name. The bundles are grouped so that a command builds only what
 * it runs. Supervisors of earlier releases look for the bundles of a cluster under these names, so the names must not change.
 */
export const PROGRAMS = {
  cluster: {
    'cli/main': 'apps/cli/src/main.ts',
    'gateway/main': 'apps/gateway/src/main.ts',
    'favorites-service/main': 'apps/favorites-service/src/main.ts',
    'server/main': 'apps/server/src/main.ts',
    'cluster/round-robin': 'apps/round-robin/src/main.ts',
    'tracing/tracing': 'libs/observability/tracing/opentelemetry/start-tracing.ts',
    'cassandra/main': 'libs/local-cluster/src/cassandra/main.ts',
    'cassandra/driver': 'libs/engines/cassandra-driver/index.ts',
    console: BROWSER,
    tv: BROWSER,
  },
  tools: {
    'cluster/sdk-bucket': 'libs/data-tools/backup/storage/s3/sdk-bucket.ts',
    'cluster/route53-api': 'libs/cluster/dns/route53/sdk/route53-api.ts',
    'drill/generator': 'apps/drill/src/generator.ts',
    'drill/undo-guard': 'apps/drill/src/undo-guard.ts',
  },
  client: { client: BROWSER, offline: BROWSER },
  sim: { 'sim/run': 'test/simulation/store/run.ts' },
  examples: Object.fromEntries(EXAMPLES.map((file) => [`examples/${file.slice(0, -'.ts'.length)}`, `examples/${file}`])),
  bench: {
    ...Object.fromEntries(['run', 'fill-store', 'load-checkpoint'].map((name) => [`bench/${name}`, `bench/${name}.ts`])),
    'bench/memory-probe': 'bench/soak/memory-probe.ts',
    'bench/peer-app': 'bench/comparison/peer-app.ts',
  },
};

/** Large optional dependencies are separate bundles. This maps the specifier in `await import(...)` to the bundle. */
export const LAZY_IMPORTS = {
  './opentelemetry/start-tracing.js': 'tracing/tracing',
  './s3/sdk-bucket.js': 'cluster/sdk-bucket',
  './sdk/route53-api.js': 'cluster/route53-api',
  '@app/cassandra-driver': 'cassandra/driver',
};

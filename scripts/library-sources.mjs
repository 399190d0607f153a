/** The source file of each library, by its import path below the package's name. package.json exports the same paths. */
export const LIBRARY_SOURCES = {
  client: 'libs/client/src/index.ts',
  'client/offline': 'libs/client/src/offline/index.ts',
  store: 'libs/published/src/store.ts',
  circuit: 'libs/published/src/circuit.ts',
  cache: 'libs/cache/src/index.ts',
  services: 'libs/published/src/services.ts',
  gateway: 'apps/gateway/src/library.ts',
  'gateway/testing': 'apps/gateway/src/testing/library.ts',
  nest: 'apps/gateway/src/nest.ts',
  'nest/microservices': 'libs/published/src/nest-microservices.ts',
  'nest/testing': 'apps/gateway/src/testing/nest.ts',
};

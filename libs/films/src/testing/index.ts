/** Test kit for endpoints: fake services, virtual time, marble diagrams. See fake-services.ts. */
export { type FakeImplementation, FakeServices, type Outcome, type Target, type When } from './fake-services.js';
export { aFilm, catalogWrites } from './catalog-writes.js';
export { failingByCode, marbles, type ServiceMarbles } from './marbles.js';
export { loadFilms, memoryServices, type MemoryServices } from './memory-services.js';

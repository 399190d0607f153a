/** `@triptych-queue/triptych/nest/testing`: test support for Nest modules. It requires @nestjs/testing. */
export { createTestGateway, type TestGatewayOptions } from './create-test-gateway.js';
export { withMemoryStore } from './with-memory-store.js';
export { aFilm, failingByCode, FakeServices, marbles } from './library.js';

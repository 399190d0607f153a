/** `@triptych-queue/triptych/nest/testing`: test support for Nest modules. It requires @nestjs/testing. */
export { createTestGateway, type TestGatewayOptions } from '@app/film-platform/testing/create-test-gateway';
export { withMemoryStore } from '@app/film-platform/testing/with-memory-store';
export { aFilm, failingByCode, FakeServices, marbles } from './library.js';

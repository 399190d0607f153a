/** `@triptych-queue/triptych/nest/testing`: tests of Nest modules. It needs @nestjs/testing. */
export { createTestGateway, type TestGatewayOptions } from './create-test-gateway.js';
export { aFilm, failingByCode, FakeServices, marbles } from './library.js';

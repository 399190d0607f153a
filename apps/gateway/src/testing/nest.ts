/** `@triptych-queue/triptych/nest/testing`: tests of Nest modules. It needs @nestjs/testing. */
export { aFilm, marbles } from '@app/services/testing';
export { createTestGateway, type TestGatewayOptions } from './create-test-gateway.js';

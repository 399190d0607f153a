/** `@triptych-queue/triptych/gateway/testing`: virtual-time endpoint tests for any runner (docs/extend/endpoints.md). */
export { aFilm, failingByCode, type FakeImplementation } from '@app/films/testing';
export { FakeServices, marbles, type ServiceMarbles } from './fake-clients.js';
export { requestServices, type TestCall } from './request-services.js';

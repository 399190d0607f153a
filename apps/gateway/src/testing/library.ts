/** `@triptych-queue/triptych/gateway/testing`: virtual-time endpoint tests for any runner (docs/extend/endpoints.md). */
export { aFilm, failingByCode, FakeServices, marbles, type ServiceMarbles } from '@app/services/testing';
export { requestServices, type TestCall } from './request-services.js';

/**
 * `@triptych-queue/triptych/gateway/testing`: tests custom endpoints in virtual time, with any test runner
 * (docs/extend/endpoints.md).
 */
export { aFilm, failingByCode, FakeServices, marbles, type ServiceMarbles } from '@app/services/testing';
export { requestServices, type TestCall } from './request-services.js';

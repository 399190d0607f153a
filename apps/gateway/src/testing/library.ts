/** `@triptych-queue/triptych/gateway/testing`: virtual-time endpoint tests for any runner (docs/extend/endpoints.md). */
export { aFilm, failingByCode, type FakeImplementation } from '@app/services/testing';
export { FakeServices, marbles, type ServiceMarbles } from '@app/film-platform/testing/fake-clients';
export { requestServices, type TestCall } from '@app/film-platform/testing/request-services';

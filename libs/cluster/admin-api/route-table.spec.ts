import { expect, expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { type AdminCall, callTo } from './admin-endpoint.js';
import { adminRoute } from './admin-route.js';
import { ADMIN_API, forwardedTo, isForwardedCall } from './route-table.js';

const timeoutMs = 1;

it('a parameter stays within its segment of the path', () => {
  const call = callTo(ADMIN_API.revokeCredential, { parameters: { name: 'a/:id', id: '$&?' }, timeoutMs });
  expect(call).toStrictEqual({ method: 'DELETE', path: 'applications/a%2F%3Aid/credentials/%24%26%3F', timeoutMs });
});

it('tells a call that is forwarded to a process from a call about that process', () => {
  const removal = callTo(ADMIN_API.removeProcess, { parameters: { name: 'b1' }, timeoutMs });
  expect([removal, forwardedTo('a1', removal)].map(isForwardedCall)).toEqual([false, true]);
});

it('npm run typecheck rejects a caller or a handler that disagrees with the table', () => {
  const { renewFaults, removeFault } = ADMIN_API;
  const call = callTo(renewFaults, { body: { ids: [], leaseMs: 1 }, timeoutMs });
  expectTypeOf(call).toEqualTypeOf<AdminCall<{ renewed: string[] }>>();
  // @ts-expect-error The body is missing.
  callTo(renewFaults, { timeoutMs });
  // @ts-expect-error The ids are strings.
  callTo(renewFaults, { body: { ids: [1], leaseMs: 1 }, timeoutMs });
  // @ts-expect-error The parameter is `id`.
  callTo(removeFault, { parameters: { name: '1' }, timeoutMs });

  const body = z.strictObject({ ids: z.array(z.string()), leaseMs: z.int() });
  const valid = { description: '', handle: () => ({ renewed: ['1'] }) };
  adminRoute(renewFaults, { ...valid, body });
  // @ts-expect-error The response has `renewed`.
  adminRoute(renewFaults, { ...valid, body, handle: () => ({ lifted: ['1'] }) });
  // @ts-expect-error The body needs a schema.
  adminRoute(renewFaults, valid);
  // @ts-expect-error Callers do not send `by`.
  adminRoute(renewFaults, { ...valid, body: body.extend({ by: z.string() }) });
  // @ts-expect-error Callers send `leaseMs`.
  adminRoute(renewFaults, { ...valid, body: body.omit({ leaseMs: true }) });
});

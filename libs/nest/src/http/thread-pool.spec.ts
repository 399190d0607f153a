import { SimClock } from '@app/time';
import { expect, it, onTestFinished, vi } from 'vitest';
import { IdentityProvider } from '../../../../apps/gateway/src/testing/identity-provider.js';
import { onThreadPool, POOL_LIMITS } from './thread-pool.js';

const outcomesOf = async (promises: unknown[]) =>
  (await Promise.allSettled(promises)).map((result) => (result.status === 'rejected' ? result.reason.code : result.value));

it('a flood of forged tokens leaves the thread pool to the log, and its excess is rejected', async () => {
  const provider = await IdentityProvider.withKey(new SimClock());
  const { authenticator } = await provider.lock();
  const [ann, bob] = [await provider.tokenFor('ann'), await provider.tokenFor('bob')];
  const forged = `Bearer ${ann.replace(/[^.]+$/, bob.split('.')[2]!)}`;
  let [running, most] = [0, 0];
  const spy = vi.spyOn(crypto.subtle, 'verify').mockImplementation(async () => {
    most = Math.max(most, ++running);
    await new Promise(setImmediate);
    running--;
    return false;
  });
  onTestFinished(() => spy.mockRestore());

  const admitted = POOL_LIMITS.running + POOL_LIMITS.waiting;
  const codes = await outcomesOf(Array.from({ length: admitted + 2 }, () => authenticator!.identify(forged)));
  expect(most).toBe(POOL_LIMITS.running);
  expect(new Set(codes.slice(0, admitted))).toEqual(new Set(['AUTHENTICATION_REQUIRED']));
  expect(codes.slice(admitted)).toEqual(['GATEWAY_OVERLOADED', 'GATEWAY_OVERLOADED']);
  spy.mockRestore();
  expect(await authenticator!.identify(`Bearer ${ann}`)).toMatchObject({ principal: { name: 'ann' } });
});

it('jobs start in order, and a job that throws frees its place', async () => {
  const started: number[] = [];
  const numbers = Array.from({ length: 3 * POOL_LIMITS.running }, (_, index) => index);
  const job = (number: number) => () => {
    started.push(number);
    throw Object.assign(new Error(), { code: number });
  };
  expect(await outcomesOf(numbers.map((number) => onThreadPool(job(number))))).toEqual(numbers);
  expect(started).toEqual(numbers);
});

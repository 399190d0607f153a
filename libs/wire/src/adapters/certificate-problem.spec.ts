import { systemClock } from '@app/time';
import { expect, it } from 'vitest';
import { A1, TestCertificates } from '../testing/test-certificates.js';
import { certificateProblem } from './certificate-problem.js';
import { tlsNetwork } from './tls-network.js';

const YEAR_MS = 365 * 24 * 3_600_000;
const certificates = new TestCertificates();
const OWNER = { clusterId: 'cluster-1', ...A1 };

const problemOf = (process: Partial<Record<keyof typeof OWNER, string>>, laterMs = 0): string | null => {
  const network = tlsNetwork({ mode: 'required', directory: certificates.of(A1), clock: systemClock });
  return certificateProblem(network.state(), { ...OWNER, ...process }, Date.now() + laterMs);
};

it('a process has no problem with its own certificate, or without TLS', () => {
  expect([problemOf({}), certificateProblem(null, OWNER, 0)]).toEqual([null, null]);
});

it.each([
  [{ clusterId: 'cluster-2' }, 'triptych://cluster-2/store/a1'],
  [{ name: 'a2' }, 'triptych://cluster-1/store/a2'],
  [{ role: 'gateway' }, 'triptych://cluster-1/gateway/a1'],
])('a process with %j names both itself and the owner of its certificate', (process, uri) => {
  expect(problemOf(process)).toBe(`the certificate is for triptych://cluster-1/store/a1, but this process is ${uri}`);
});

it('a certificate that has expired, or is not valid yet, is a problem', () => {
  expect(problemOf({}, 2 * YEAR_MS)).toMatch(/expired at 2/);
  expect(problemOf({}, -YEAR_MS)).toMatch(/not valid before 2/);
});

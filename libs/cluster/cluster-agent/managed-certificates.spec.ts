import { X509Certificate } from 'node:crypto';
import { expect, it } from 'vitest';
import { certify, newAuthority } from '@app/certificates';
import { CERTIFICATE_DAYS, isNearExpiry } from './managed-certificates.js';

const MINUTE_MS = 60_000;

it('renews certificates that were issued together at different times, shortly before their last 60 days', () => {
  const nowMs = Date.now();
  const authority = newAuthority('films', nowMs);
  const name = { clusterId: 'films', role: 'store', name: 'a1' } as const;
  const certificates = Array.from(
    { length: 40 },
    () => new X509Certificate(certify(authority, name, nowMs, CERTIFICATE_DAYS).certificate),
  );
  const latestMs = certificates[0]!.validToDate.getTime() - 60 * 24 * 60 * MINUTE_MS;
  const dueAt = (minutes: number) => new Set(certificates.map((one) => isNearExpiry(one, latestMs + minutes * MINUTE_MS)));
  expect([dueAt(-90), dueAt(-43), dueAt(1)]).toEqual([new Set([false]), new Set([false, true]), new Set([true])]);
});

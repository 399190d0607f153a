import { afterEach, expect, it, vi } from 'vitest';
import * as admin from '@app/cluster-admin';
import * as options from '../options.js';
import { triptych } from '../testing/triptych.js';

afterEach(() => void vi.restoreAllMocks());

it.each([
  ['none', 0],
  ['user', 1],
] as const)(
  '`rotate all` with the issuer %s exits with %i, because it fails only if an old key remains',
  async (issuer, code) => {
    vi.spyOn(options, 'connect').mockResolvedValue({ rotateCredential: async () => null } as never);
    vi.spyOn(admin, 'openDeparture').mockResolvedValue(undefined);
    vi.spyOn(admin, 'rotateTokenSecret').mockResolvedValue();
    vi.spyOn(admin, 'certificateIssuer').mockResolvedValue(issuer);
    expect(await triptych(['rotate', 'all'])).toMatchObject({ code, lines: [expect.stringMatching(/^Skipped: /)] });
  },
);

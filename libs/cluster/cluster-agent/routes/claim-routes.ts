/**
 * Keeps a copy of a process's directory, such as a cloned machine image, from running beside the original. Both have the same key, so
 * they are told apart by the time at which they started.
 *
 * A process claims its address before it starts, and whenever a store node asks it to. The store node first calls the address that it
 * has on record. If another process responds there with the same key, that process decides which of the two must exit.
 *
 * The one that exits is the later one, which need not be the copy: a stale copy may have started while the original was restarting. No
 * message may therefore advise deleting either directory.
 */
import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, callTo, type ClaimReply } from '@app/admin-api';
import { ID_PATTERN } from '@app/contracts';
import { textOfAddresses } from '@app/environment';
import type { ClusterAgent } from '../cluster-agent.js';
import { AddressSchema } from '../enrollment.js';
import { change } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';

const Claim = z.object({ address: AddressSchema, startedAtMs: z.number(), isStarting: z.boolean() });
const Program = z.object({
  application: z
    .string()
    .transform((name) => name.slice(0, 256))
    .exactOptional(),
  isEmbedded: z.literal(true).exactOptional(),
});

/** Shorter than the timeout of a claim. An original that responds later is found by the next claim. */
const CHECK_TIMEOUT_MS = 1_000;

/** @param accepted receives the `startedAtMs` of each accepted claim, by the name of the process */
export function claimRoute(agent: StoreAgent, accepted: Map<string, number>): AdminRoute {
  return adminRoute(ADMIN_API.claimAddress, {
    description: "Records the caller's address and zone, unless another process is running with the caller's key.",
    access: 'process',
    body: Claim.extend({ program: Program.optional(), zone: z.string().regex(ID_PATTERN).optional() }),
    async handle({ program, zone, ...claim }, _, { name, key, remoteAddress }): Promise<ClaimReply> {
      const body = { ...claim, remoteAddress };
      const { conflict } = await agent
        .call(name, callTo(ADMIN_API.checkRival, { body, timeoutMs: CHECK_TIMEOUT_MS }))
        .catch(() => ({ conflict: null }));
      const held = agent.state.get(`process/${name}`);
      if (conflict !== null || held === undefined || held.key !== key) return { conflict };
      accepted.set(name, claim.startedAtMs);
      const entry = { ...held, address: claim.address, program, zone: zone ?? held.zone };
      if (!isDeepStrictEqual([entry.address, program, entry.zone], [held.address, held.program, held.zone]))
        agent.write(change(`process/${name}`, entry)).catch(() => {});
      return { conflict };
    },
  });
}

export function rivalRoute(agent: ClusterAgent): AdminRoute {
  const { name, address: own, startedAtMs } = agent.options;
  return adminRoute(ADMIN_API.checkRival, {
    description: "Decides whether a process that claims this process's name must exit.",
    access: 'store',
    body: Claim.extend({ remoteAddress: z.string().optional() }),
    handle({ address, isStarting, remoteAddress, ...rival }): ClaimReply {
      // A rival that advertises this process's address must exit whatever its age, because it is not the one that responds there.
      const hasOwnAddress = isDeepStrictEqual(address, own);
      const mustExit = rival.startedAtMs !== startedAtMs && (isStarting || hasOwnAddress || rival.startedAtMs > startedAtMs);
      if (!mustExit) return { conflict: null };
      const other = hasOwnAddress ? { ...address, host: remoteAddress ?? address.host } : address;
      const conflict =
        `${name} is running at ${textOfAddresses([own])}, so a second ${name} at ${textOfAddresses([other])} was rejected. ` +
        'Either directory may be the newer one, so keep both. To use the second, stop the first and start the second again. ' +
        'To add a machine, run triptych join with a new directory';
      agent.copyFound(conflict);
      return { conflict };
    },
  });
}

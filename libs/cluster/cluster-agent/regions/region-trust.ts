/**
 * Keeps a store node's knowledge of the linked regions' keys up to date, so that each region renews its certificates, rotates its
 * keys and replaces its nodes on its own. An operator introduces two regions once, by giving each the public keys of the other's
 * store nodes. From then on, every store node polls the other region's admin ports, which do not depend on either CA.
 *
 * A poll returns the region's store nodes, CAs and token secrets, and when necessary a certificate for the wire with the role
 * `region`. No region ever holds the key of another region's CA.
 */
import { X509Certificate } from 'node:crypto';
import path from 'node:path';
import { crc32 } from 'node:zlib';
import { type Observable, Subject } from 'rxjs';
import { z } from 'zod';
import { ADMIN_API, type AdminCall, callTo, type RegionKeysReply, type UnreachedRegion } from '@app/admin-api';
import { certificateUri } from '@app/contracts';
import type { Clock } from '@app/time';
import type { AgentLog, AgentOptions } from '../agent-options.js';
import type { AdminCaller } from '../agent-ports.js';
import type { ClusterState } from '../cluster-state.js';
import { certificateIn, isNearExpiry, updateFiles } from '../managed-certificates.js';
import { change, type StateChanges } from '../state-keys.js';
import { digestOf, linkedRegionsIn, type OtherRegion, ReceivedKeys } from './region-keys.js';

export const KeysRequest = z.object({ digest: z.string().max(64).nullable(), needsCertificate: z.boolean() });

const KeysResponse: z.ZodType<RegionKeysReply> = z.object({
  keys: ReceivedKeys.optional(),
  issued: z.object({ certificate: z.string(), key: z.string() }).nullish(),
});

interface Agent {
  readonly options: AgentOptions;
  readonly state: ClusterState;
  readonly clock: Clock;
  readonly log: AgentLog;
  write(changes: StateChanges): Promise<void>;
}

const POLL_EVERY_MS = 10_000;
/** The interval while this node lacks a valid certificate. */
const RETRY_EVERY_MS = 1_000;
const POLL_TIMEOUT_MS = 4_000;
const ANNOUNCE = callTo(ADMIN_API.regionKeysChanged, { timeoutMs: 12_000 });
/** How many store nodes of a region one call tries. */
const ATTEMPTS = 3;

export class RegionTrust {
  readonly #changes$ = new Subject<void>();
  /** Emits after the certificate files for a region have changed. */
  readonly changes$: Observable<void> = this.#changes$.asObservable();
  /** When each region was last polled, by cluster id. Infinity during a poll. */
  readonly #polledAtMs = new Map<string, number>();
  readonly #failing = new Set<string>();
  /** Each node begins at a different store node, so that no node is polled by a whole region. */
  #rotation: number;

  constructor(
    private readonly agent: Agent,
    private readonly client: AdminCaller,
  ) {
    this.#rotation = crc32(agent.options.name);
  }

  /** Polls the regions that are due. Call it about once a second. */
  tick(): void {
    const { state, clock } = this.agent;
    for (const region of linkedRegionsIn(state)) {
      const elapsedMs = clock.monotonicMs() - (this.#polledAtMs.get(region.clusterId) ?? -POLL_EVERY_MS);
      if (elapsedMs >= POLL_EVERY_MS || (elapsedMs >= RETRY_EVERY_MS && this.#needsCertificate(region))) void this.#poll(region);
    }
  }

  /**
   * Reads a region's keys into the cluster state, and renews this node's certificate for that region if necessary.
   * @param digest null to read the keys from a majority of the region's store nodes even if they seem unchanged
   * @throws TriptychError or NoResponse
   */
  async pull(region: OtherRegion, digest: string | null = null): Promise<void> {
    const body = { digest, needsCertificate: this.#needsCertificate(region) };
    const call = callTo(ADMIN_API.regionKeys, { body, timeoutMs: POLL_TIMEOUT_MS });
    const { keys = region.keys, issued } = KeysResponse.parse(await this.#call(region, call));
    this.#writeFiles({ ...region, keys }, issued);
    if (digestOf(keys) !== digestOf(region.keys)) await this.agent.write(change(`region-keys/${region.clusterId}`, keys));
  }

  /** Makes every linked region read this region's keys and apply them in all its processes. Returns the regions that did not. */
  async announce(): Promise<UnreachedRegion[]> {
    const outcomes = linkedRegionsIn(this.agent.state).map((region) =>
      this.#call(region, ANNOUNCE).then(
        () => [],
        (error: Error) => [{ name: region.name, reason: error.message }],
      ),
    );
    return (await Promise.all(outcomes)).flat();
  }

  /** Applies the regions' CAs and revocations in the cluster state to this node's files. A failure is retried by the next poll. */
  applyState(): void {
    for (const region of linkedRegionsIn(this.agent.state))
      try {
        this.#writeFiles(region);
      } catch (error) {
        this.#failed(region, error as Error);
      }
  }

  async #poll(region: OtherRegion): Promise<void> {
    this.#polledAtMs.set(region.clusterId, Infinity);
    try {
      await this.pull(region, digestOf(region.keys));
      this.#failing.delete(region.clusterId);
    } catch (error) {
      this.#failed(region, error as Error);
    }
    this.#polledAtMs.set(region.clusterId, this.agent.clock.monotonicMs());
  }

  /** Calls the store node that responded last, and then others. Retries prefer other hosts, because a host's workers fail together. */
  async #call({ keys: { stores } }: OtherRegion, call: AdminCall): Promise<unknown> {
    const first = this.#rotation % stores.length;
    const rotated = [...stores.slice(first), ...stores.slice(0, first)];
    const oneOfEachHost = [...Map.groupBy(rotated, ({ host }) => host).values()].map(([store]) => store!);
    let failure: unknown;
    for (const store of [...new Set([...oneOfEachHost, ...rotated])].slice(0, ATTEMPTS)) {
      const { host, adminPort: port, key } = store;
      try {
        const response = await this.client.call({ host, port, isTrusted: (shown) => shown === key }, call);
        if (store !== rotated[0]) this.#rotation = stores.indexOf(store);
        return response;
      } catch (error) {
        failure = error;
      }
    }
    // Advance by one only, so that the nodes of this region remain spread out after a link failure.
    this.#rotation = first + 1;
    throw failure;
  }

  #needsCertificate(region: OtherRegion): boolean {
    const { options, clock } = this.agent;
    const [signer] = region.keys.authorities;
    if (!options.managesCertificates) return false;
    const own = certificateIn(this.#directoryOf(region));
    if (own === null) return true;
    try {
      return signer !== undefined && (!own.checkIssued(new X509Certificate(signer)) || isNearExpiry(own, clock.wallMs()));
    } catch {
      // Every node has the same unreadable CA, so an error would stop them all. A later poll replaces the CA.
      return false;
    }
  }

  #writeFiles(region: OtherRegion, issued?: RegionKeysReply['issued']): void {
    const { clusterId, keys } = region;
    if (!this.agent.options.managesCertificates || keys.authorities.length === 0) return;
    const hasChanged = updateFiles(this.#directoryOf(region), {
      'ca.crt': keys.authorities.join(''),
      'revoked.txt': keys.removed.map((name) => `${certificateUri({ clusterId, role: 'store', name })}\n`).join(''),
      ...(issued && { 'tls.key': issued.key, 'tls.crt': issued.certificate }),
    });
    if (hasChanged) this.#changes$.next();
  }

  #directoryOf({ clusterId }: OtherRegion): string {
    return path.join(this.agent.options.directory, 'tls', 'regions', clusterId);
  }

  #failed({ clusterId, name }: OtherRegion, { message }: Error): void {
    if (!this.#failing.has(clusterId))
      this.agent.log.warn({ region: name, reason: message }, 'cannot update the keys of a linked region; will retry');
    this.#failing.add(clusterId);
  }
}

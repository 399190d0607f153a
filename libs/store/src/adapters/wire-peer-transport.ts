/** Implements PeerTransport with one WireClient per peer. The clients connect as soon as the node starts. */
import { Observable } from 'rxjs';
import { PATTERNS, TriptychError, type CallContext, type NodeId, type RingMember } from '@app/contracts';
import type { Cancel, Clock, Random } from '@app/time';
import {
  connectionLimits,
  ConnectQueue,
  slowdownFor,
  sumOfAccounts,
  WireClient,
  type CallAccount,
  type ConnectionEvent,
  type LinkFaults,
  type WireIdentity,
  type WireNetwork,
} from '@app/wire';
import { decodePeerReply, encodePeerRequest } from './peer-messages.js';
import { ReplySink } from './reply-sink.js';
import type { PeerReply, PeerRequest, PeerTransport } from '../ports/transport.js';

export interface WirePeerTransportOptions {
  readonly self: NodeId;
  readonly members: readonly RingMember[];
  readonly identity: WireIdentity;
  readonly network: WireNetwork;
  readonly clock: Clock;
  readonly random: Random;
  readonly faults?: LinkFaults;
  readonly onConnection?: (event: ConnectionEvent) => void;
}

export class WirePeerTransport implements PeerTransport {
  readonly #clients = new Map<NodeId, { readonly client: WireClient; readonly address: string }>();
  #members: readonly RingMember[] = [];
  readonly #newcomers = new Set<RingMember>();
  readonly #queue: ConnectQueue;
  #isClosed = false;

  constructor(private readonly options: WirePeerTransportOptions) {
    this.#queue = new ConnectQueue(options.clock);
    this.reach(options.members);
  }

  /** Replaces the set of peers. In-flight calls to a removed peer fail. */
  reach(members: readonly RingMember[]): void {
    if (this.#isClosed) return;
    const { self, members: _, ...shared } = this.options;
    this.#members = members;
    const wanted = new Map(
      [...this.#newcomers, ...members].filter(({ node }) => node !== self).map((member) => [member.node, member]),
    );
    for (const [node, { client, address }] of this.#clients) {
      const member = wanted.get(node);
      if (member !== undefined && address === addressOf(member)) continue;
      client.close();
      this.#clients.delete(node);
    }
    const limits = connectionLimits(wanted.size);
    const queue = slowdownFor(wanted.size) > 1 ? this.#queue : undefined;
    // Each node begins with the names after its own. Otherwise, all nodes would connect to the same peer at once.
    for (const [node, member] of [...wanted].toSorted(([a], [b]) => Number(a < self) - Number(b < self))) {
      if (this.#clients.has(node)) continue;
      const client = new WireClient({
        ...shared,
        limits,
        queue,
        isRoutine,
        address: { host: member.host, port: member.port },
        peer: node,
      });
      client.connect();
      this.#clients.set(node, { client, address: addressOf(member) });
    }
  }

  connectTo(member: RingMember): Cancel {
    this.#newcomers.add(member);
    this.reach(this.#members);
    return () => {
      if (this.#newcomers.delete(member)) this.reach(this.#members);
    };
  }

  call(to: NodeId, request: PeerRequest, context: CallContext): Observable<PeerReply> {
    return new Observable((subscriber) => {
      const client = this.#clients.get(to)?.client;
      const sink = new ReplySink(subscriber, this.options.clock, decodePeerReply);
      if (client === undefined)
        sink.error(new TriptychError('WIRE_UNREACHABLE', `${to} is not a peer of this node`, { peer: to }));
      const call = client?.begin(PATTERNS.peer, encodePeerRequest(request), context, sink);
      sink.isStarting = false;
      return call;
    });
  }

  isDown(node: NodeId): boolean {
    return (this.#clients.get(node)?.client.state.kind ?? 'down') === 'down';
  }

  account(): CallAccount {
    return sumOfAccounts([...this.#clients.values()].map(({ client }) => client.account()));
  }

  close(): void {
    this.#isClosed = true;
    for (const { client } of this.#clients.values()) client.close();
  }
}

/** The components whose calls carry no client's write. */
const ROUTINE_CALLERS: ReadonlySet<string> = new Set(['failure-detector', 'membership', 'witness']);

const isRoutine = ({ principal }: CallContext): boolean => principal.kind === 'service' && ROUTINE_CALLERS.has(principal.name);

const addressOf = ({ host, port }: RingMember): string => `${host}:${port}`;

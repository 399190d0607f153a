/**
 * What a store node does for each wire message, once the caller's role has been checked. Every call for a list waits
 * in the caller's fair queue (sharing/tenants.ts). Each method returns the node's Observable, so the work stops when the caller cancels.
 *
 * In a Nest microservice, ../nest/store.controller.ts calls these methods, except those of the HOT_MESSAGES. A node without Nest
 * serves all of them directly.
 */
import { defer, map, of, type Observable } from 'rxjs';
import {
  type AddAllRequest,
  applicationOfReplica,
  type CallContext,
  type CommitAllReply,
  type CommitAllRequest,
  type CommitReply,
  type CountReply,
  type CountRequest,
  type GetReply,
  type GetRequest,
  type IndexReply,
  type IndexRequest,
  type JournalPartReply,
  type JournalRequest,
  type ListReply,
  type OwnersReply,
  type OwnersRequest,
  PATTERNS,
  type PrepareAllReply,
  type PrepareBatchReply,
  type PrepareBatchRequest,
  type PrepareReply,
  type RingReply,
  type RowRequest,
  type ScanReply,
  type ScanRequest,
  type WaitReply,
  type WaitRequest,
  type WatchEvent,
  type WatchRequest,
} from '@app/contracts';
import type { Peer, WireHandler, WireServer } from '@app/wire';
import { decodePeerRequest, encodePeerReply } from '../adapters/peer-messages.js';
import { decodeRegionRequest, encodeRegionReply } from '../adapters/region-messages.js';
import type { ServedBackups } from '../adapters/served-backups.js';
import type { NodeRestoreState } from '../core/backup/restore-messages.js';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import { checkIndex, checkJournal, checkOwners } from '../node/input/client-requests.js';
import { checkEarlierCaller } from '../node/membership/activate-overflow.js';
import { tableUnknown } from '../node/rows/row-records.js';
import type { Demand } from '../node/rows/row-watch.js';
import { trustedCaller } from '../node/rows/waiting-calls.js';
import type { StoreNode } from '../node/store-node.js';
import type { PeerReply } from '../ports/transport.js';
import { waitingRights } from './check-rights.js';
import { checkRole } from './check-role.js';
import { PeerMessageCounts } from './peer-message-counts.js';
import { registerList } from './register-list.js';
import { saveProgress } from './save-progress.js';
import { CALL_KINDS, type CallKind, INDEX_CALL, JOURNAL_CALL } from './sharing/call-costs.js';
import type { Tenants } from './sharing/tenants.js';

type MessageName = keyof typeof PATTERNS;

/** These have binary codecs, and bypass Nest's dispatch. docs/internals/architecture.md has the measurement. */
const HOT_ENCODERS: Partial<Record<MessageName, (reply: never) => unknown>> = {
  list: LIST.encodeReply,
  prepare: PREPARE.encodeReply,
  commit: COMMIT.encodeReply,
  peer: encodePeerReply,
};
const ALL_MESSAGES = Object.keys(PATTERNS) as readonly MessageName[];
export const HOT_MESSAGES = Object.keys(HOT_ENCODERS) as readonly MessageName[];

/** An application's copy is an ordinary add. Denying it would fail all of the application's dual writes during a migration. */
const withinItemLimit = <Request extends Pick<AddAllRequest, 'isCopy'>>(request: Request, { rights }: Peer): Request =>
  rights === undefined || request.isCopy === undefined ? request : { ...request, isCopy: undefined };

export class NodeMessages {
  readonly peerCounts = new PeerMessageCounts();

  constructor(
    private readonly node: StoreNode,
    private readonly tenants: Pick<Tenants, 'admit' | 'servedPeer'>,
    private readonly backups: Pick<ServedBackups, 'answer'>,
  ) {}

  /** Registers messages with the server, each behind the check of the caller's role. */
  serveDirectly(server: Pick<WireServer, 'handle'>, names: readonly MessageName[] = ALL_MESSAGES): void {
    const { systemRowOf } = this.node;
    for (const name of names) {
      const [pattern, respond] = [PATTERNS[name], this[name].bind(this) as WireHandler<never>];
      const handler: WireHandler<never> = (payload, context, peer, demand) => {
        checkRole(pattern, peer, payload, systemRowOf);
        if (peer.isEarlier) checkEarlierCaller(this.node.members);
        return respond(payload, context, peer, demand);
      };
      server.handle(pattern, handler, HOT_ENCODERS[name]);
    }
  }

  list(payload: unknown, context: CallContext, peer: Peer): Observable<ListReply> {
    const request = LIST.decodeRequest(payload);
    return this.#admit(CALL_KINDS.list, request, context, peer, () => this.node.list(request, context));
  }

  get(request: GetRequest, context: CallContext, peer: Peer): Observable<GetReply> {
    return this.#admit(CALL_KINDS.get, request, context, peer, () => this.node.get(request, context));
  }

  /** Deferred, because the quota counts a watch from its admission, and Nest's caller may cancel before it subscribes. */
  watch(request: WatchRequest, context: CallContext, peer: Peer, demand: Demand): Observable<WatchEvent> {
    return defer(() => this.#admit(CALL_KINDS.watch, request, context, peer, () => this.node.watch(request, context, demand)));
  }

  count(request: CountRequest, context: CallContext, peer: Peer): Observable<CountReply> {
    return this.#admit(CALL_KINDS.count, { table: request?.table, row: '' }, context, peer, () => of(this.node.count(request)));
  }

  journal(request: JournalRequest, context: CallContext, peer: Peer): Observable<JournalPartReply[]> {
    this.#checkTable(request);
    checkJournal(request);
    const call = { table: request.table, row: `any${request.suffix}`, parts: request.parts };
    const application = peer.rights ? applicationOfReplica(peer.name) : null;
    return this.#admit(JOURNAL_CALL, call, context, peer, () => this.node.journal(request, application));
  }

  declareIndex(request: IndexRequest, context: CallContext, peer: Peer): Observable<IndexReply> {
    checkIndex(request);
    const call = { table: request.table, row: `any:${request.list}`, limit: 0 };
    return this.#admit(INDEX_CALL, call, context, peer, () => this.node.declareIndex(request, peer.name));
  }

  owners(request: OwnersRequest, context: CallContext, peer: Peer): Observable<OwnersReply> {
    checkOwners(request);
    const call = { table: request.table, row: `any:${request.list}`, limit: request.limit };
    return this.#admit(INDEX_CALL, call, context, peer, () => this.node.owners(request));
  }

  prepare(payload: unknown, context: CallContext, peer: Peer): Observable<PrepareReply> {
    const request = withinItemLimit(PREPARE.decodeRequest(payload), peer);
    return this.#admit(CALL_KINDS.prepare, request, context, peer, () => {
      const systemRights = peer.rights && this.node.systemRowOf(request)?.rights;
      if (systemRights?.includes('register')) return registerList(this.node, request, context);
      if (systemRights?.includes('keep-progress')) return saveProgress(this.node, request, context);
      return this.node.prepare(request, context);
    });
  }

  prepareBatch(request: PrepareBatchRequest, context: CallContext, peer: Peer): Observable<PrepareBatchReply> {
    return this.#admit(CALL_KINDS.prepareBatch, request, context, peer, () =>
      this.node.prepareBatch(withinItemLimit(request, peer), context),
    );
  }

  prepareAll(request: AddAllRequest, context: CallContext, peer: Peer): Observable<PrepareAllReply> {
    return this.#admit(CALL_KINDS.prepareAll, request, context, peer, () =>
      this.node.prepareAll(withinItemLimit(request, peer), context),
    );
  }

  commit(payload: unknown, context: CallContext, peer: Peer): Observable<CommitReply> {
    const request = COMMIT.decodeRequest(payload);
    return this.#admit(CALL_KINDS.commit, request, context, peer, () => this.node.commit(request, context));
  }

  commitAll(request: CommitAllRequest, context: CallContext, peer: Peer): Observable<CommitAllReply> {
    return this.#admit(CALL_KINDS.commitAll, request, context, peer, () => this.node.commitAll(request, context));
  }

  /** Has no quota, because clients also use it to check that the node is alive. */
  ring(): Observable<RingReply> {
    return of(this.node.ring());
  }

  /** Takes no place in the fair queue, which it would hold for a minute. waiting-calls.ts has its limits. */
  wait(request: WaitRequest, _context: CallContext, peer: Peer): Observable<WaitReply> {
    const { rights, name: replica } = peer;
    const limited = rights && waitingRights({ rights, replica, systemRowOf: this.node.systemRowOf });
    return this.node.wait(request, { ...trustedCaller(peer), ...limited });
  }

  // --- Applications may not send the remaining messages, so no quota applies. ---

  scan(request: ScanRequest): Observable<ScanReply> {
    this.#checkTable(request);
    return this.node.scan(request);
  }

  activateOverflow(_request: unknown, _context: CallContext, peer: Peer): Observable<object> {
    return this.node.activateOverflow(peer.name);
  }

  restore(request: unknown): Observable<NodeRestoreState | null> {
    return this.node.restore(request);
  }

  backup(request: unknown): Observable<unknown> {
    return this.backups.answer(request);
  }

  peer(payload: unknown, context: CallContext, peer: Peer): Observable<PeerReply> {
    const request = decodePeerRequest(payload);
    this.peerCounts.count(peer.name, request.kind);
    if ('row' in request && context.priority !== 'background') this.tenants.servedPeer(request);
    return this.node.peer(request, context);
  }

  region(payload: unknown, context: CallContext, peer: Peer): Observable<unknown> {
    return this.node.region(peer.name, decodeRegionRequest(payload), context).pipe(map(encodeRegionReply));
  }

  #admit<Request extends RowRequest, Reply>(
    kind: CallKind<Request>,
    request: Request,
    context: CallContext,
    peer: Peer,
    begin: () => Observable<Reply>,
  ): Observable<Reply> {
    this.#checkTable(request);
    return this.tenants.admit(kind, request, context, peer, begin);
  }

  /**
   * A missing table has its own error code, because a client of a newer release may use a table that only some nodes have. For
   * callers of the node's own methods, an unknown table is a mistake, and the node reports REQUEST_INVALID.
   * @throws TriptychError STORE_TABLE_UNKNOWN
   */
  #checkTable(request: { readonly table?: unknown } | null | undefined): void {
    const table = request?.table;
    if (typeof table === 'string' && !this.node.hasTable(table)) throw tableUnknown(table);
  }
}

/**
 * A store node's wire message handlers. Each returns the node's Observable, so the work stops when the caller cancels.
 *
 * Messages on the hot path are always registered directly with the server, because Nest's dispatch costs 15 to 25 microseconds
 * per message. In a Nest microservice, the controllers in ../nest handle the other messages.
 */
import { of, type Observable } from 'rxjs';
import {
  applicationOfReplica,
  type CallContext,
  type CountRequest,
  type JournalRequest,
  PATTERNS,
  type PrepareReply,
  type PrepareRequest,
  type RowRequest,
  type ScanRequest,
} from '@app/contracts';
import type { Peer, WireHandler, WireServer } from '@app/wire';
import { decodePeerRequest, encodePeerReply } from '../adapters/peer-messages.js';
import { decodeRegionRequest, encodeRegionReply } from '../adapters/region-messages.js';
import type { ServedBackups } from '../adapters/served-backups.js';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import type { Demand } from '../node/rows/row-watch.js';
import type { StoreNode } from '../node/store-node.js';
import type { PeerReply } from '../ports/transport.js';
import { checkRole } from './check-role.js';
import type { PeerMessageCounts } from './peer-message-counts.js';
import { registerList } from './register-list.js';
import { ofKnownTable } from './requested-table.js';
import { saveProgress } from './save-progress.js';
import { CALL_KINDS, type CallKind, JOURNAL_CALL } from './sharing/call-costs.js';
import type { Tenants } from './sharing/tenants.js';
import { checkJournal } from '../node/input/client-requests.js';

/**
 * Registers the handlers for the calls that applications can make, and for those of peers. `list`, `prepare`, `commit` and the messages
 * of peers have their own binary codecs.
 */
export function handleHotMessages(
  server: Pick<WireServer, 'handle'>,
  node: StoreNode,
  counts: PeerMessageCounts,
  tenants: Pick<Tenants, 'admit' | 'servedPeer'>,
): void {
  const inTurn =
    <Request extends RowRequest, Reply>(
      kind: CallKind<Request>,
      begin: (request: Request, context: CallContext, demand: Demand, peer: Peer) => Observable<Reply>,
      decode?: (payload: unknown) => Request,
    ): WireHandler<Reply> =>
    (payload, context, peer, demand) => {
      const request = ofKnownTable(node, decode === undefined ? (payload as Request) : decode(payload));
      return tenants.admit(kind, request, context, peer, () => begin(request, context, demand, peer));
    };
  const prepare = (request: PrepareRequest, context: CallContext, _: Demand, { rights }: Peer): Observable<PrepareReply> => {
    const systemRights = rights && node.systemRowOf(request)?.rights;
    if (systemRights?.includes('register')) return registerList(node, request, context);
    if (systemRights?.includes('keep-progress')) return saveProgress(node, request, context);
    return node.prepare(request, context);
  };
  server.handle(PATTERNS.list, inTurn(CALL_KINDS.list, node.list, LIST.decodeRequest), LIST.encodeReply);
  server.handle(PATTERNS.get, inTurn(CALL_KINDS.get, node.get));
  server.handle(PATTERNS.prepare, inTurn(CALL_KINDS.prepare, prepare, PREPARE.decodeRequest), PREPARE.encodeReply);
  server.handle(PATTERNS.prepareBatch, inTurn(CALL_KINDS.prepareBatch, node.prepareBatch));
  server.handle(PATTERNS.commit, inTurn(CALL_KINDS.commit, node.commit, COMMIT.decodeRequest), COMMIT.encodeReply);
  server.handle(PATTERNS.prepareAll, inTurn(CALL_KINDS.prepareAll, node.prepareAll));
  server.handle(PATTERNS.commitAll, inTurn(CALL_KINDS.commitAll, node.commitAll));
  server.handle(
    PATTERNS.watch,
    inTurn(CALL_KINDS.watch, (request, context, demand) => node.watch(request, context, demand)),
  );
  server.handle(PATTERNS.count, (payload, context, peer) => {
    const request = ofKnownTable(node, payload as CountRequest);
    return tenants.admit(CALL_KINDS.count, { table: request?.table, row: '' }, context, peer, () => of(node.count(request)));
  });
  server.handle(PATTERNS.journal, (payload, context, peer) => {
    const request = ofKnownTable(node, payload as JournalRequest);
    checkJournal(request);
    const call = { table: request.table, row: `any${request.suffix}`, parts: request.parts };
    const application = peer.rights ? applicationOfReplica(peer.name) : null;
    return tenants.admit(JOURNAL_CALL, call, context, peer, () => of(node.journal(request, application)));
  });
  const answerPeer = (payload: unknown, context: CallContext, peer: Peer): Observable<PeerReply> => {
    const request = decodePeerRequest(payload);
    counts.count(peer.name, request.kind);
    if ('row' in request && context.priority !== 'background') tenants.servedPeer(request);
    return node.peer(request, context);
  };
  server.handle(PATTERNS.peer, answerPeer, encodePeerReply);
  server.handle(
    PATTERNS.region,
    (payload, context, peer) => node.region(peer.name, decodeRegionRequest(payload), context),
    encodeRegionReply,
  );
}

/** Wraps a server, so that every handler registered through the wrapper first checks the caller's role. */
export function checkingRoles(server: Pick<WireServer, 'handle'>, { systemRowOf }: StoreNode): Pick<WireServer, 'handle'> {
  return {
    handle(pattern, handler, encode) {
      const checked: typeof handler = (payload, context, peer, demand) => {
        checkRole(pattern, peer, payload, systemRowOf);
        return handler(payload, context, peer, demand);
      };
      return server.handle(pattern, checked, encode);
    },
  };
}

type PlainNode = Pick<StoreNode, 'scan' | 'ring' | 'restore' | 'hasTable'>;

/** Registers the remaining messages for a node that runs without Nest. */
export function handleOtherMessages(
  server: Pick<WireServer, 'handle'>,
  node: PlainNode,
  backups: Pick<ServedBackups, 'answer'>,
): void {
  server.handle(PATTERNS.scan, (request) => of(node.scan(ofKnownTable(node, request as ScanRequest))));
  server.handle(PATTERNS.ring, () => of(node.ring()));
  server.handle(PATTERNS.restore, (request) => node.restore(request));
  server.handle(PATTERNS.backup, (request) => backups.answer(request));
}

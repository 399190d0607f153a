/**
 * A store node's wire message handlers. Each returns the node's Observable, so the work stops when the caller cancels.
 *
 * Messages on the hot path are always registered directly with the server, because Nest's dispatch costs 15 to 25 microseconds
 * per message. In a Nest microservice, the controllers in ../nest handle the other messages.
 */
import { of, type Observable } from 'rxjs';
import {
  PATTERNS,
  type AddAllRequest,
  type CallContext,
  type CommitAllRequest,
  type CountRequest,
  type GetRequest,
  type PrepareBatchRequest,
  type ScanRequest,
  type WatchRequest,
} from '@app/contracts';
import type { Peer, WireServer } from '@app/wire';
import { decodePeerRequest, encodePeerReply } from '../adapters/peer-messages.js';
import { decodeRegionRequest, encodeRegionReply } from '../adapters/region-messages.js';
import type { ServedBackups } from '../adapters/served-backups.js';
import { COMMIT, LIST, PREPARE } from '../core/codec/client-messages.js';
import type { StoreNode } from '../node/store-node.js';
import type { PeerReply } from '../ports/transport.js';
import { isListRegistry } from './check-rights.js';
import { checkRole } from './check-role.js';
import type { PeerMessageCounts } from './peer-message-counts.js';
import { registerList } from './register-list.js';
import { ofKnownTable } from './requested-table.js';

/** Registers the handlers for reads and writes. All messages except `get` and the batch messages have their own binary codecs. */
export function handleHotMessages(
  server: Pick<WireServer, 'handle'>,
  node: Pick<
    StoreNode,
    'list' | 'get' | 'prepare' | 'prepareBatch' | 'prepareAll' | 'commit' | 'commitAll' | 'peer' | 'region' | 'hasTable'
  >,
  counts: PeerMessageCounts,
): void {
  server.handle(
    PATTERNS.list,
    (payload, context) => node.list(ofKnownTable(node, LIST.decodeRequest(payload)), context),
    LIST.encodeReply,
  );
  server.handle(PATTERNS.get, (request, context) => node.get(ofKnownTable(node, request as GetRequest), context));
  server.handle(
    PATTERNS.prepare,
    (payload, context, { rights }) => {
      const request = ofKnownTable(node, PREPARE.decodeRequest(payload));
      return rights && isListRegistry(request) ? registerList(node, request, context) : node.prepare(request, context);
    },
    PREPARE.encodeReply,
  );
  server.handle(PATTERNS.prepareBatch, (request, context) =>
    node.prepareBatch(ofKnownTable(node, request as PrepareBatchRequest), context),
  );
  server.handle(
    PATTERNS.commit,
    (payload, context) => node.commit(ofKnownTable(node, COMMIT.decodeRequest(payload)), context),
    COMMIT.encodeReply,
  );
  server.handle(PATTERNS.prepareAll, (request, context) =>
    node.prepareAll(ofKnownTable(node, request as AddAllRequest), context),
  );
  server.handle(PATTERNS.commitAll, (request, context) =>
    node.commitAll(ofKnownTable(node, request as CommitAllRequest), context),
  );
  const answerPeer = (payload: unknown, context: CallContext, peer: Peer): Observable<PeerReply> => {
    const request = decodePeerRequest(payload);
    counts.count(peer.name, request.kind);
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
export function checkingRoles(server: Pick<WireServer, 'handle'>): Pick<WireServer, 'handle'> {
  return {
    handle(pattern, handler, encode) {
      const checked: typeof handler = (payload, context, peer, demand) => {
        checkRole(pattern, peer, payload);
        return handler(payload, context, peer, demand);
      };
      return server.handle(pattern, checked, encode);
    },
  };
}

type PlainNode = Pick<StoreNode, 'count' | 'scan' | 'watch' | 'ring' | 'restore' | 'hasTable'>;

/** Registers the remaining messages for a node that runs without Nest. */
export function handleOtherMessages(
  server: Pick<WireServer, 'handle'>,
  node: PlainNode,
  backups: Pick<ServedBackups, 'answer'>,
): void {
  server.handle(PATTERNS.count, (request) => of(node.count(ofKnownTable(node, request as CountRequest))));
  server.handle(PATTERNS.scan, (request) => of(node.scan(ofKnownTable(node, request as ScanRequest))));
  server.handle(PATTERNS.watch, (request, context, _peer, demand) =>
    node.watch(ofKnownTable(node, request as WatchRequest), context, demand),
  );
  server.handle(PATTERNS.ring, () => of(node.ring()));
  server.handle(PATTERNS.restore, (request) => node.restore(request));
  server.handle(PATTERNS.backup, (request) => backups.answer(request));
}

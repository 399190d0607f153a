/**
 * Counts the traffic between simulated nodes by message kind. Sizes are those on the wire (frame, head and payload) once object
 * shapes have been exchanged. Counting at the port gives the same results on every machine.
 */
import { tap } from 'rxjs';
import { PATTERNS, type CallContext, type NodeId } from '@app/contracts';
import type { StoreNode } from '@app/store';
import { encodePeerReply, encodePeerRequest } from '@app/store/adapters';
import type { TestCluster } from '@app/store/testing';
import { FRAME_HEADER_BYTES } from '../../libs/wire/src/frame.js';
import { PayloadEncoder } from '../../libs/wire/src/payload-codec.js';
import { requestHeadBytes, writeRequestHead } from '../../libs/wire/src/request-head.js';
import { STAMP_BYTES } from '../../libs/wire/src/transit-delay.js';

export interface Passed {
  readonly messages: number;
  readonly bytes: number;
}

/** The requests between replicas that operations cause, as opposed to heartbeats and gossip. */
export const OPERATIONS = ['apply', 'digest', 'pull', 'push'] as const;

const NOTHING: Passed = { messages: 0, bytes: 0 };
const FORMAT_BYTES = 1;

export class Traffic {
  #passed = new Map<string, Passed>();
  readonly #requests = new PayloadEncoder();
  readonly #replies = new PayloadEncoder();

  constructor(cluster: TestCluster) {
    for (const name of cluster.nodes) {
      const node = cluster.node(name as NodeId) as { -readonly [K in 'peer']: StoreNode[K] };
      const { peer } = node;
      node.peer = (request, context) => {
        const kind = 'confirmed' in request ? 'confirm' : request.kind;
        this.#count(kind, this.#requests, encodePeerRequest(request), STAMP_BYTES + headBytes(context));
        return peer(request, context).pipe(tap((reply) => this.#count(kind, this.#replies, encodePeerReply(reply), 0)));
      };
    }
  }

  reset(): void {
    this.#passed = new Map();
  }

  /** Returns the total for requests of these kinds and their responses. */
  of(kinds: Iterable<string>): Passed {
    let sum = NOTHING;
    for (const kind of kinds) {
      const { messages, bytes } = this.#passed.get(kind) ?? NOTHING;
      sum = { messages: sum.messages + messages, bytes: sum.bytes + bytes };
    }
    return sum;
  }

  #count(kind: string, encoder: PayloadEncoder, body: unknown, more: number): void {
    const { start, end } = encoder.encode(body);
    const { messages, bytes } = this.#passed.get(kind) ?? NOTHING;
    this.#passed.set(kind, { messages: messages + 1, bytes: bytes + FRAME_HEADER_BYTES + more + FORMAT_BYTES + end - start });
  }
}

const headBytes = (context: CallContext): number =>
  writeRequestHead(Buffer.alloc(requestHeadBytes(PATTERNS.peer, context)), 0, PATTERNS.peer, context, 1_000, 1);

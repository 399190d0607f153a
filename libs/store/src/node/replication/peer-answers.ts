/**
 * Responds to requests from peers; the counterpart of peer-calls.ts. A row request is served only in the epoch in which it was
 * sent. The epoch is checked when the request arrives, and again when the reply is ready. If the epoch changed in between, the
 * request fails, because the row's new owners have not seen its effect.
 */
import { Observable } from 'rxjs';
import type { TriptychError } from '@app/contracts';
import type { Clock } from '@app/time';
import type { HybridLogicalClock } from '../../core/causality/hybrid-logical-clock.js';
import type { MemberRequestBody, PeerReply, PeerReplyBody, PeerRequest, RoundReport } from '../../ports/transport.js';
import { MEMBER_REQUESTS, type ClusterMembers } from '../membership/cluster-members.js';
import { reportViolation } from '../store-error.js';
import { isFenced } from './peer-calls.js';
import { expiredWrite } from './quorum-write.js';
import type { Answer, Replica } from './replica.js';
import type { Containment } from '../containment.js';

const READS: ReadonlySet<PeerRequest['kind']> = new Set(['digest', 'pull', 'tree', 'leaves', 'slots', 'stream']);

export class PeerAnswers {
  constructor(
    private readonly replica: Pick<Replica, 'handle'>,
    private readonly members: Pick<ClusterMembers, 'epochMismatch' | 'answer'>,
    private readonly hlc: HybridLogicalClock,
    private readonly clock: Clock,
    private readonly roundReports: () => readonly RoundReport[],
    private readonly contain: Containment['contain'],
  ) {}

  /** Unsubscribing discards the reply, but a write that has begun still takes effect. */
  answer(request: PeerRequest, deadlineMs = Infinity): Observable<PeerReply> {
    return new Observable((subscriber) => {
      // Its client has given up, and may have written to the item again since.
      const isClientWrite = request.kind === 'decree' || ('tracking' in request && request.tracking !== undefined);
      if (isClientWrite && this.clock.monotonicMs() >= deadlineMs) return subscriber.error(expiredWrite());
      const isInEpoch = isFenced(request);
      const refusal = (): TriptychError | null => (isInEpoch ? this.members.epochMismatch(request.epoch) : null);
      const answer: Answer = (body, error) => {
        if (subscriber.closed) return;
        const late = body === null ? error : refusal();
        if (body === null || late !== null) return subscriber.error(late);
        subscriber.next(stamped(body, this.hlc.last));
        subscriber.complete();
      };
      const refused = refusal();
      if (refused !== null) return subscriber.error(refused);
      if (request.kind === 'rounds') return answer({ kind: 'rounds', reports: this.roundReports() });
      try {
        if (isInEpoch || !isAboutMembers(request)) return this.replica.handle(request, answer);
        this.hlc.observe(request.hlc, this.clock.wallMs());
        this.members.answer(request, answer);
      } catch (error) {
        if (READS.has(request.kind)) subscriber.error(this.contain(error));
        else if (subscriber.closed) reportViolation(error);
        else subscriber.error(error);
      }
    });
  }
}

/**
 * Adds this node's hybrid logical clock to a reply. The two hot-path replies use object literals so that each keeps a single V8
 * object shape.
 */
function stamped(body: PeerReplyBody, hlc: number): PeerReply {
  if (body.kind === 'applied') return { hlc, kind: 'applied' };
  return body.kind === 'digest' ? { hlc, kind: 'digest', vote: body.vote, digest: body.digest } : { ...body, hlc };
}

const isAboutMembers = (request: PeerRequest): request is PeerRequest & MemberRequestBody => MEMBER_REQUESTS.has(request.kind);

/** Remembers why the members reject this host's change of workers, so that `status` can name the cause. */
import type { ReasonCode } from '@app/contracts';
import type { ChangeAnswer, StoreNode } from '@app/store';

/** After these rejections, the change can begin at any moment. */
const BRIEF: ReadonlySet<ReasonCode> = new Set([
  'change-in-progress',
  'members-behind',
  'no-majority',
  'not-stored',
  'superseded',
]);

export class ResizeBlocker {
  #last: { readonly reason: string; readonly epoch: number | undefined } | null = null;

  constructor(private readonly node: Pick<StoreNode, 'members'>) {}

  /** The reason for the last rejection, if only an operator can remove its cause. Null once another epoch has begun. */
  get reason(): string | null {
    return this.#last !== null && this.#last.epoch === this.node.members.membership?.epoch ? this.#last.reason : null;
  }

  record(answer: ChangeAnswer): void {
    const epoch = this.node.members.membership?.epoch;
    this.#last = answer.ok || BRIEF.has(answer.reasonCode) ? null : { reason: answer.reason, epoch };
  }
}

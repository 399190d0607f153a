/**
 * Injects network faults in the wire layer, so a drill needs neither root nor netem and can target a single message type. Rules
 * apply to outgoing frames, so a two-way partition needs a rule at each end.
 *
 * Packet loss is simulated as the delay that it causes in TCP. A "lost" frame is sent after a retransmission timeout, and later
 * frames wait behind it. The timeout doubles each time the frame is lost again.
 */
import { SeededRandom, type Cancel, type Clock } from '@app/time';

export type LinkFault =
  /** Frames wait until the rule is removed, then go out in order. */
  | 'hold'
  | 'drop'
  /** Closes the connections to and from the peer, and refuses new ones. */
  | 'refuse'
  | SlowLink;

/** Frames arrive late, in order. */
export interface SlowLink {
  readonly delayMs: number;
  /** Maximum random extra delay per frame, in ms. Defaults to 0. */
  readonly jitterMs?: number;
  /** Fraction of frames that are lost and retransmitted, 0 <= loss < 1. Defaults to 0. */
  readonly loss?: number;
}

/** The initial retransmission timeout, equal to the minimum on Linux. */
export const RETRANSMIT_MS = 200;
const RETRANSMISSIONS_MAX = 6;

export interface LinkRule {
  /** Name of the peer, or '*' for all. */
  readonly peer: string;
  /** Limits the rule to calls whose pattern has this prefix, including their responses and CANCEL and CREDIT frames. */
  readonly patternPrefix?: string;
  readonly fault: LinkFault;
}

export class LinkFaults {
  #rules: readonly LinkRule[] = [];
  readonly #listeners = new Set<() => void>();

  /** Adds a rule and returns a function that removes it. The first rule that matches a frame applies. */
  add(rule: LinkRule): Cancel {
    const own = { ...rule };
    this.#change([...this.#rules, own]);
    return () => this.#change(this.#rules.filter((other) => other !== own));
  }

  get active(): boolean {
    return this.#rules.length > 0;
  }

  has(rule: LinkRule): boolean {
    return this.#rules.includes(rule);
  }

  /** @param pattern the pattern of the frame's call, or undefined if the frame is not part of a call */
  ruleFor(peer: string, pattern: string | undefined): LinkRule | undefined {
    return this.#rules.find(
      (rule) =>
        rule.fault !== 'refuse' &&
        (rule.peer === peer || rule.peer === '*') &&
        (rule.patternPrefix === undefined || pattern?.startsWith(rule.patternPrefix) === true),
    );
  }

  refuses(peer: string): boolean {
    return this.#rules.some((rule) => rule.fault === 'refuse' && (rule.peer === peer || rule.peer === '*'));
  }

  onChange(listener: () => void): Cancel {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  #change(rules: readonly LinkRule[]): void {
    this.#rules = rules;
    for (const listener of this.#listeners) listener();
  }
}

interface WaitingFrame {
  readonly rule: LinkRule;
  readonly pattern: string | undefined;
  readonly frame: Uint8Array;
  cancelDelay?: Cancel;
  isDue?: boolean;
}

/** The delay that one rule has added to one connection so far. */
interface Lateness {
  readonly random: SeededRandom;
  /** When the last frame is due to be sent. Later frames never overtake it. */
  dueMs: number;
}

/** Applies the fault rules to one connection's outgoing frames by forwarding, dropping or delaying them. */
export class FaultyLine {
  #waiting: WaitingFrame[] = [];
  readonly #lateness = new Map<LinkRule, Lateness>();
  readonly #stopListening: Cancel;

  constructor(
    private readonly faults: LinkFaults,
    private readonly clock: Clock,
    private readonly peer: () => string,
    private readonly passOn: (frame: Uint8Array) => void,
    private readonly refused: () => void,
  ) {
    this.#stopListening = faults.onChange(() => this.#rulesChanged());
  }

  pass(pattern: string | undefined, frame: Uint8Array): void {
    const rule = this.faults.ruleFor(this.peer(), pattern);
    if (rule === undefined) return this.passOn(frame);
    if (rule.fault === 'drop') return;
    const waiting: WaitingFrame = { rule, pattern, frame };
    this.#waiting.push(waiting);
    if (typeof rule.fault === 'object') {
      waiting.cancelDelay = this.clock.after(this.#delayOf(rule, rule.fault), () => {
        waiting.isDue = true;
        this.#passDue(rule);
      });
    }
  }

  /** Forwards due frames in their original order, because real timers can fire out of order by a millisecond. */
  #passDue(rule: LinkRule): void {
    for (;;) {
      const at = this.#waiting.findIndex((waiting) => waiting.rule === rule);
      if (at < 0 || this.#waiting[at]!.isDue !== true) return;
      const [first] = this.#waiting.splice(at, 1);
      this.passOn(first!.frame);
    }
  }

  #delayOf(rule: LinkRule, { delayMs, jitterMs = 0, loss = 0 }: SlowLink): number {
    let lateness = this.#lateness.get(rule);
    if (lateness === undefined)
      this.#lateness.set(rule, (lateness = { random: new SeededRandom(seedOf(this.peer())), dueMs: -Infinity }));
    const { random } = lateness;
    const nowMs = this.clock.monotonicMs();
    let dueMs = nowMs + delayMs + random.fraction() * jitterMs;
    for (let lost = 0; lost < RETRANSMISSIONS_MAX && random.fraction() < loss; lost++) dueMs += RETRANSMIT_MS * 2 ** lost;
    lateness.dueMs = Math.max(lateness.dueMs, dueMs);
    return lateness.dueMs - nowMs;
  }

  close(): void {
    this.#stopListening();
    for (const waiting of this.#waiting) waiting.cancelDelay?.();
    this.#waiting = [];
  }

  #rulesChanged(): void {
    for (const rule of [...this.#lateness.keys()]) if (!this.faults.has(rule)) this.#lateness.delete(rule);
    const freed = this.#waiting.filter(({ rule }) => !this.faults.has(rule));
    this.#waiting = this.#waiting.filter(({ rule }) => this.faults.has(rule));
    for (const { pattern, frame, cancelDelay } of freed) {
      cancelDelay?.();
      this.pass(pattern, frame);
    }
    if (this.faults.refuses(this.peer())) this.refused();
  }
}

/** Gives each peer its own reproducible random sequence. */
const seedOf = (peer: string): number => Array.from(peer).reduce((sum, letter) => Math.imul(sum, 31) + letter.charCodeAt(0), 7);

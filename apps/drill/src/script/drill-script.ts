/**
 * A drill script is a timeline of faults. `--script` reads one from a JSON file, and named-drills.ts defines the built-in ones.
 *
 *     {"name": "mine", "warmUpS": 3, "durationS": 30,
 *      "steps": [{"atS": 10, "forS": 8, "fault": {"kind": "kill", "target": "zone-b"}}]}
 *
 * `target` names a zone, a role (store, gateway) or a process. The baseline is the time between the warm-up and the first step.
 */
import { z } from 'zod';
import { parseJsonFile } from '../json-file.js';

const target = z.string().regex(/^[a-z][a-z0-9-]*$/, { error: 'expected the name of a zone, a role or a process' });
const delayMs = z.number().min(1).max(60_000);

const Fault = z.discriminatedUnion('kind', [
  /** SIGKILL. Undone by starting the processes again. */
  z.strictObject({ kind: z.literal('kill'), target }),
  /** SIGTERM: the processes drain and exit. Undone by starting them again. */
  z.strictObject({ kind: z.literal('stop'), target }),
  /** SIGSTOP: the processes hang, but their connections stay open. Undone by SIGCONT. */
  z.strictObject({ kind: z.literal('pause'), target }),
  /** Stops and restarts the processes one by one, waiting for each to recover. Ends when all have been restarted. */
  z.strictObject({ kind: z.literal('rolling-restart'), target }),
  /** Blocks the target's outgoing traffic (`out`), its incoming traffic (`in`), or both (the default). */
  z.strictObject({ kind: z.literal('cut'), target, way: z.enum(['both', 'out', 'in']).default('both') }),
  /** Delays the target's outgoing traffic. */
  z.strictObject({ kind: z.literal('slow'), target, delayMs, jitterMs: z.number().min(0).max(60_000).default(0) }),
  /** Drops a fraction of the traffic to and from the target. TCP retransmits it, so it arrives late. */
  z.strictObject({ kind: z.literal('lossy'), target, delayMs: delayMs.default(1), loss: z.number().gt(0).lt(1) }),
  /** Disk writes fail. Undone by freeing space, after which the node exits and is restarted. */
  z.strictObject({ kind: z.literal('disk-full'), target }),
  /** Shifts the wall clocks of the target. */
  z.strictObject({ kind: z.literal('clock-skew'), target, skewMs: z.int() }),
  z.strictObject({ kind: z.literal('load'), factor: z.number().gt(0).max(20) }),
]);
export type Fault = z.output<typeof Fault>;

const seconds = z.number().min(0).max(3_600);
const Step = z.strictObject({ atS: seconds, forS: seconds, fault: Fault });
export type Step = z.output<typeof Step>;

/** A shorter baseline is meaningless. */
const BASELINE_LEAST_S = 1;

const Script = z
  .strictObject({
    name: z.string().regex(/^[a-z0-9][a-z0-9-]{0,60}$/, { error: 'expected lowercase letters, digits and hyphens' }),
    about: z.string().max(500).default(''),
    /** Initial period in which only the guarantees are checked. */
    warmUpS: seconds.default(3),
    durationS: seconds.min(2),
    steps: z.array(Step).min(1).max(200),
  })
  .superRefine(({ warmUpS, durationS, steps }, context) => {
    const refuse = (path: (string | number)[], message: string): void => context.addIssue({ code: 'custom', path, message });
    for (const [index, { atS, forS }] of steps.entries()) {
      if (atS + forS > durationS) refuse(['steps', index], `ends at ${atS + forS} s, after the run (durationS ${durationS})`);
    }
    const firstS = Math.min(...steps.map(({ atS }) => atS));
    if (firstS < warmUpS + BASELINE_LEAST_S)
      refuse(
        ['steps'],
        `the first step begins at ${firstS} s: too early for the warm-up (warmUpS ${warmUpS}) and a baseline of ${BASELINE_LEAST_S} s`,
      );
  });
export type DrillScript = z.output<typeof Script>;

export function readScript(content: Uint8Array, name: string): DrillScript {
  return parseJsonFile(content, name, Script);
}

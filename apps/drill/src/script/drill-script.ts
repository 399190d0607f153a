/**
 * A drill script is a timeline of faults. `--script` reads one from a JSON file, and named-drills.ts defines the built-in ones.
 *
 *     {"name": "mine", "warmUpS": 3, "durationS": 30,
 *      "steps": [{"atS": 10, "forS": 8, "fault": {"kind": "kill", "target": "zone-b"}}]}
 *
 * `target` names a zone, a role (store, gateway, cache), a process or a region. The baseline is the time between the warm-up and the first step.
 */
import { z } from 'zod';
import { CommandError } from '@app/terminal';
import { parseJsonFile, readUserFile } from '../json-file.js';

const target = z.string().regex(/^[a-z][a-z0-9-]*$/, { error: 'expected the name of a zone, a role or a process' });
const delayMs = z.number().min(1).max(60_000);

const seconds = z.number().min(0).max(3_600);

const text = z.string().regex(/^[^\0]*$/, { error: 'an argument cannot contain a NUL character' });
/** `{"env": "NAME"}` stands for the value of an environment variable, which keeps a secret out of the script. */
const Argument = z.union([text, z.strictObject({ env: z.string().regex(/^[A-Za-z_]\w*$/) })], {
  error: 'expected a string or {"env": "NAME"}',
});
const LIST = 'expected a program and its arguments, such as ["ssh", "b1", "reboot"]; no shell is used';
const OMITTED = '(arguments omitted)';
const Command = z
  .array(Argument, { error: LIST })
  .min(1, { error: LIST })
  .refine((command) => !command.includes(OMITTED), {
    error: 'a report omits the arguments of commands: use the original script',
  });
export type Command = z.output<typeof Command>;

/** The fields of a fault that the drill does not implement, so the script must describe its effect. */
const declared = {
  /** The zone that becomes unavailable; `b` also matches `zone-b`. If omitted, the clients of every zone must still be served. */
  zone: z.string().min(1).max(128).optional(),
  /**
   * Narrows the fault to a role (`store` or `gateway`) of `zone`, or to one process and its workers. Without `zone`, only a process
   * can be named.
   */
  target: z.string().min(1).max(128).optional(),
  /**
   * What the drill must observe in `zone` or `target`: that it is `down` until the undo, or that it goes through a `restart`. With
   * `degraded`, it may keep serving, and only `probe` is checked. The default is `down`.
   */
  expect: z.enum(['down', 'restart', 'degraded']).optional(),
  /** A command in the same form as `run`, which must fail before the fault, and succeed while the fault is in effect. */
  probe: Command.optional(),
  /** A description for the report. */
  about: z.string().min(1).max(200).optional(),
  /** How long the zone still counts as affected after the undo. The drill then waits up to a minute for it to serve again. */
  recoverS: seconds.default(5),
};

const Fault = z.discriminatedUnion('kind', [
  /** SIGKILL. Undone by starting the processes again. */
  z.strictObject({ kind: z.literal('kill'), target }),
  /** SIGTERM: the processes drain and exit. Undone by starting them again. */
  z.strictObject({ kind: z.literal('stop'), target }),
  /**
   * SIGSTOP: the processes hang, but their connections stay open. With `"stopsClock": true`, their monotonic clocks stop too, as
   * in a paused virtual machine.
   */
  z.strictObject({ kind: z.literal('pause'), target, stopsClock: z.boolean().optional() }),
  /** Stops and restarts the processes one by one, waiting for each to recover. Ends when all have been restarted. */
  z.strictObject({ kind: z.literal('rolling-restart'), target }),
  /** Blocks the target's outgoing traffic (`out`), its incoming traffic (`in`), or both. */
  z.strictObject({ kind: z.literal('cut'), target, way: z.enum(['both', 'out', 'in']).default('both') }),
  /** Delays the target's outgoing traffic. */
  z.strictObject({ kind: z.literal('slow'), target, delayMs, jitterMs: z.number().min(0).max(60_000).default(0) }),
  /** Drops the fraction `loss`, above 0 and below 1, of the traffic to and from the target. */
  z.strictObject({ kind: z.literal('lossy'), target, delayMs: delayMs.default(1), loss: z.number().gt(0).lt(1) }),
  /** Disk writes fail for lack of space. */
  z.strictObject({ kind: z.literal('disk-full'), target }),
  /** Shifts the wall clocks of the target. */
  z.strictObject({ kind: z.literal('clock-skew'), target, skewMs: z.int() }),
  /** Multiplies the request rate by at most 20. The factors of overlapping steps multiply. */
  z.strictObject({ kind: z.literal('load'), factor: z.number().gt(0).max(20) }),
  /** Runs the operator's commands. */
  z.strictObject({
    kind: z.literal('exec'),
    ...declared,
    /**
     * For `exec`: a program and its arguments. It must exist when the drill starts, and runs in the drill's directory and
     * environment.
     */
    run: Command,
    /** For `exec`: the command that ends the fault, in the same form. */
    undo: Command,
    /**
     * For `exec`: the timeout of each command. The command and its children then receive SIGTERM, and SIGKILL 2 seconds later.
     */
    timeoutS: seconds.gt(0).default(30),
  }),
  /** Someone else starts and ends the fault when the drill prompts them. */
  z.strictObject({ kind: z.literal('external'), ...declared }),
  /** Delays or fails a share of the calls to one service, in the gateways of `target`. */
  z
    .strictObject({
      kind: z.literal('service'),
      /** One of your services, or `favorites`, `films`, `bookmarks`, `ratings` or `rows`. */
      service: z.string().min(1).max(128),
      /** A zone or a gateway. The role `gateway` selects all gateways. */
      target: target.default('gateway'),
      /** The fraction of calls that the fault affects. Retries and hedged calls are sampled independently. */
      share: z.number().gt(0).max(1).default(1),
      /** The delay before a call reaches the service, or before it fails. */
      delayMs: delayMs.optional(),
      /** With `true`, a call fails with `SERVICE_UNREACHABLE` and does not reach the service. */
      fail: z.boolean().default(false),
      /**
       * With `drill`, only the drill's requests are affected. They have their own breakers, bulkheads, batches and retry budget,
       * and metrics omit those breakers. `all` affects every request.
       */
      users: z.enum(['drill', 'all']).default('drill'),
    })
    .refine((fault) => fault.fail || fault.delayMs !== undefined, { error: 'expected delayMs, "fail": true, or both' }),
]);
export type Fault = z.output<typeof Fault>;
export type FaultOf<Kind extends Fault['kind']> = Extract<Fault, { kind: Kind }>;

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

/** @throws CommandError if a file is invalid, or two scripts have the same name, which identifies their goals and results */
export function readScripts(files: readonly string[] = []): DrillScript[] {
  const scripts = files.map((file) => readScript(readUserFile(file), file));
  for (const [index, { name }] of scripts.entries()) {
    const first = scripts.findIndex((script) => script.name === name);
    if (first < index)
      throw new CommandError(`${files[first]} and ${files[index]} both have the name "${name}": rename one script`);
  }
  return scripts;
}

/** Whether the operator causes the fault, so that the drill knows only what the script declares. */
export const isOperatorFault = (fault: Fault): fault is FaultOf<'exec' | 'external'> =>
  fault.kind === 'exec' || fault.kind === 'external';

/** Whether a fault targets a region of a local cluster, such as `region-2`. */
export const targetsRegion = (fault: Fault): fault is Fault & { readonly target: `region-${number}` } =>
  !isOperatorFault(fault) && 'target' in fault && /^region-\d$/.test(fault.target);

/** Whether a fault targets only caches of a local cluster: `cache-b`, or `cache` for all of them. */
export const targetsCache = (fault: Fault): boolean =>
  !isOperatorFault(fault) && 'target' in fault && /^cache(-[a-z])?$/.test(fault.target);

/** Returns the commands of a fault, each with the name of its field. */
export function commandsOf(fault: Fault): [field: string, command: Command][] {
  const own = fault.kind === 'exec' ? { run: fault.run, undo: fault.undo } : {};
  return Object.entries({ ...own, ...(isOperatorFault(fault) && fault.probe && { probe: fault.probe }) });
}

/** Returns a copy of the script for a report. Command arguments are omitted, because they may contain secrets. */
export function withoutArguments(script: DrillScript): DrillScript {
  const hidden = (command: Command): Command => (command.length > 1 ? [command[0]!, OMITTED] : command);
  const steps = script.steps.map(({ fault, ...step }) => ({
    ...step,
    fault: { ...fault, ...Object.fromEntries(commandsOf(fault).map(([field, command]) => [field, hidden(command)])) },
  }));
  return { ...script, steps };
}

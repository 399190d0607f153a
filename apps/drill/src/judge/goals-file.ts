/**
 * Reads an `--slo` file. Every name in it is checked before the run, because a goal for a misspelt drill would never apply.
 *
 *     {"goals": [{"drills": ["zone-kill"], "figure": "device.failed", "atMost": 0}]}
 */
import { z } from 'zod';
import { parseJsonFile } from '../json-file.js';
import { DRILL_NAMES } from '../script/named-drills.js';
import { isMisspelling, suggestion } from '../suggestion.js';
import { FIGURE_NAMES } from './figure-names.js';
import { routeFigureNames } from './route-figures.js';
import type { Goal } from './slo.js';

const BUILT_IN = [...DRILL_NAMES, 'capacity'];
const name = z.string().min(1);

const goalEntry = (figures: readonly string[]) =>
  z
    .strictObject({
      drills: z.array(name).min(1),
      except: z.array(name).default([]),
      figure: name.refine((figure) => figures.includes(figure), {
        error: ({ input }) => `unknown measurement ${JSON.stringify(input)}: ${suggestion(String(input), figures)}`,
      }),
      atMost: z.number().optional(),
      atLeast: z.number().optional(),
    })
    .refine(({ atMost, atLeast }) => atMost !== undefined || atLeast !== undefined, { error: 'needs atMost or atLeast' })
    .refine(({ atMost = Infinity, atLeast = -Infinity }) => atLeast <= atMost, { error: 'atLeast is greater than atMost' })
    .refine(({ figure, atMost = 0 }) => figure !== 'overall.errorRate' || (atMost >= 0 && atMost < 1), {
      error: 'overall.errorRate is a fraction below 1: write 0.01 for 1%',
    });

export interface GoalsContext {
  /** The names of the scripts that are about to run. */
  readonly scripts?: readonly string[];
  /** The names of the custom routes in the mix. */
  readonly routes?: readonly string[];
  /** Receives a line for each unknown drill that may be another script. */
  readonly warn?: (line: string) => void;
}

/** @throws CommandError with one line for each problem */
export function readGoals(
  content: Uint8Array,
  file: string,
  { scripts: running = [], routes = [], warn }: GoalsContext = {},
): readonly Goal[] {
  const GoalsFile = z
    .strictObject({
      /** The names of other scripts that share this file. */
      scripts: z.array(name).optional(),
      goals: z.array(goalEntry([...FIGURE_NAMES, ...routeFigureNames(routes)])).min(1),
    })
    .superRefine(({ scripts, goals }, context) => {
      const known = [...BUILT_IN, ...running, ...(scripts ?? [])];
      for (const [index, goal] of goals.entries())
        for (const key of ['drills', 'except'] as const)
          for (const drill of goal[key]) {
            if (known.includes(drill) || (drill === '*' && key === 'drills')) continue;
            const message = `unknown drill ${JSON.stringify(drill)}: ${suggestion(drill, known)} (list the names of your own scripts in "scripts")`;
            // Goals files written for earlier releases refer to other scripts without listing them in "scripts".
            if (scripts === undefined && !BUILT_IN.some((one) => isMisspelling(drill, one)))
              warn?.(`${file}: goals.${index}.${key}: ${message}`);
            else context.addIssue({ code: 'custom', path: ['goals', index, key], message });
          }
    });
  return parseJsonFile(content, file, GoalsFile).goals;
}

/** The measurements of custom routes, named `route.NAME.*`. */
import type { Sample } from '../load/sample.js';
import type { Stall } from '../load/stall-detector.js';
import type { Figures } from './figures.js';
import { overallFigures } from './overall-figures.js';

export const routeFigureNames = (routes: readonly string[]): string[] => Object.keys(routeFigures(routes, [], []));

export const isRouteFigure = (figure: string): boolean => figure.startsWith('route.');

export function routeFigures(routes: readonly string[], samples: readonly Sample[], stalls: readonly Stall[]): Figures {
  return Object.fromEntries(
    routes.flatMap((route) => {
      const own = samples.filter(({ kind }) => kind === `route:${route}`);
      const succeeded = own.filter(({ ok }) => ok).length;
      const degraded = own.filter((sample) => sample.degraded).length;
      const overall = overallFigures(own, stalls);
      const figures = {
        operations: own.length,
        failed: own.length - succeeded,
        degraded,
        degradedShare: succeeded === 0 ? null : degraded / succeeded,
        p50Ms: overall['overall.p50Ms'] ?? null,
        p99Ms: overall['overall.p99Ms'] ?? null,
      };
      return Object.entries(figures).map(([name, value]) => [`route.${route}.${name}`, value]);
    }),
  );
}

/** Checks that the code in docs/extend/circuits.md is quoted from this file. */
import { readFileSync } from 'node:fs';
import {
  briefRetry,
  Bulkhead,
  type CircuitPolicy,
  CircuitRegistry,
  Collapser,
  ExtraLoadBudget,
  LastAnswers,
  lateHedge,
  opossumCircuit,
  ownCircuit,
  pageLookups,
  protect,
  type Protection,
  RequestCache,
  type Served,
  serviceRead,
  shortLine,
  tenPercentMore,
  withFallback,
} from '@app/circuit';
import { type CallContext, TriptychError } from '@app/contracts';
import { SeededRandom, SimClock } from '@app/time';
import { Observable, throwError } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { callContext } from './testing/call-context.js';
import { Diary } from './testing/fake-call.js';

const ROOT = new URL('../../../', import.meta.url);
const textOf = (path: string): string => readFileSync(new URL(path, ROOT), 'utf8');
const guide = textOf('docs/extend/circuits.md');
const DOWN = new TriptychError('WIRE_UNREACHABLE', 'the service is down');

interface Film {
  readonly id: string;
}

describe('docs/extend/circuits.md', () => {
  it('puts a circuit around a service, which opens when the service fails', () => {
    const log = (line: string): void => void lines.push(line);
    const lines: string[] = [];
    const fetchFilm = (_id: string): Observable<string> => throwError(() => DOWN);

    const circuits = new CircuitRegistry({ films: serviceRead }, opossumCircuit);
    const films = circuits.circuit('films');
    films.transitions$.subscribe(({ circuit, from, to }) => log(`${circuit}: ${from} > ${to}`));

    const film$ = films.protect(fetchFilm('heat-1995'));

    const errors = Array.from({ length: serviceRead.volumeThreshold + 1 }, () => new Diary(film$).lines[0]);
    expect(errors.slice(-2)).toEqual(['WIRE_UNREACHABLE', 'CIRCUIT_OPEN']);
    expect(lines).toEqual(['films: closed > open']);
    circuits.stop();
  });

  it('changes a preset field by field', () => {
    const clock = new SimClock();
    const patient: CircuitPolicy = { ...serviceRead, timeoutMs: 500 };
    const diary = new Diary(ownCircuit('films', patient, clock).protect(new Observable<string>()));
    clock.advance(499);
    expect(diary.lines).toEqual([]);
    clock.advance(1);
    expect(diary.lines).toEqual(['CIRCUIT_TIMEOUT']);
  });

  it('serves a page of 150 films with three calls, and from the last answers when the service is down', () => {
    const [clock, random] = [new SimClock(), new SeededRandom(1)];
    const circuits = new CircuitRegistry({ films: serviceRead }, (name, policy) => ownCircuit(name, policy, clock));
    let isDown = false;
    let calls = 0;
    const fetchFilms = (ids: readonly string[]) =>
      new Observable<{ key: string; value: Film }>((subscriber) => {
        calls++;
        return clock.after(5, () => {
          if (isDown) return subscriber.error(DOWN);
          for (const id of ids) subscriber.next({ key: id, value: { id } });
          subscriber.complete();
        });
      });

    // Once per process.
    const protection: Protection = {
      clock,
      circuit: circuits.circuit('films'),
      bulkhead: new Bulkhead('films', shortLine, clock),
      extraLoad: { budget: new ExtraLoadBudget(tenPercentMore), random, retry: briefRetry, hedge: lateHedge },
    };
    const lookups = new Collapser<string, Film>(pageLookups, clock, (ids, context) =>
      protect(fetchFilms(ids), protection, { idempotent: true, deadlineMs: context.deadlineMs }),
    );
    const lastFilms = new LastAnswers<string, Film>({ entriesMax: 10_000, ageMaxMs: 3_600_000 }, clock);

    // Once per request.
    const filmsOf = (context: CallContext) => {
      const cache = new RequestCache<string>();
      return (id: string): Observable<Served<Film>> =>
        cache
          .get(id, () => lookups.load(id, context))
          .pipe(
            lastFilms.remembering(id),
            withFallback(() => lastFilms.recall(id)),
          );
    };

    /** Looks each film up twice, as two parts of a page might. */
    const page = (): Served<Film>[] => {
      const film$ = filmsOf(callContext({ deadlineMs: clock.monotonicMs() + 300 }));
      const served: Served<Film>[] = [];
      for (let lookup = 0; lookup < 300; lookup++) film$(`film-${lookup % 150}`).subscribe((film) => served.push(film));
      clock.advance(300);
      return served;
    };
    expect(page().filter(({ degraded }) => !degraded)).toHaveLength(300);
    expect(calls).toBe(3);
    isDown = true;
    expect(page().filter((film) => film.degraded && film.cause === DOWN)).toHaveLength(300);
    clock.advance(1_000);
    expect(clock.pending).toBe(0);
  });

  it('quotes code that is tested', () => {
    // nest-applications.long-spec.ts runs the first block, and install.long-spec.ts runs the second.
    const [, , ...excerpts] = [...guide.matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code]) => code!);
    expect(excerpts).toHaveLength(2);
    for (const code of excerpts)
      expect(textOf('libs/circuit/src/circuits-guide.spec.ts')).toContain(code.replace(/^(?=.)/gm, '    '));
  });
});

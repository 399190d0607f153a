import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { SeededRandom } from '@app/time';
import { physicalMs } from '../../libs/store/src/core/causality/hybrid-logical-clock.js';
import { anyFilms } from '../../test/costs/films.js';

const DEVICES = ['Living room TV', 'Phone', 'Tablet'];

/** Writes a CSV file with random lists, for users that do not exist in the cluster yet. */
export function writeImportFile(file: string, users: number, films: number): Promise<void> {
  function* lists(): Generator<string> {
    yield 'user,film,date,device\n';
    const random = new SeededRandom(1);
    for (let user = 0; user < users; user++) {
      yield anyFilms(random, films)
        .map(({ item, hlc }) => `imported-${user},${item},${new Date(physicalMs(hlc)).toISOString()},${random.pick(DEVICES)}\n`)
        .join('');
    }
  }
  return pipeline(lists, createWriteStream(file));
}

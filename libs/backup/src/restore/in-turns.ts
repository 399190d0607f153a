import { setImmediate as nextTurn } from 'node:timers/promises';

const ROWS_A_TURN = 100;

/** The same rows, with a pause now and then in which signals arrive. */
export async function* inTurns<Row>(rows: Iterable<Row>): AsyncGenerator<Row> {
  let count = 0;
  for (const row of rows) {
    if (++count % ROWS_A_TURN === 0) await nextTurn();
    yield row;
  }
}

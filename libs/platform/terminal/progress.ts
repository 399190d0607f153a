/** Formats the progress of a long task. The estimate assumes that the task continues at its average rate so far. */

export interface Task {
  /** What is being done, for example `copying lists`. */
  readonly label: string;
  /** The plural noun that `done` counts, for example `lists` or `MB`. Without a unit, only the percentage is shown. */
  readonly unit?: string;
  readonly total?: number | undefined;
}

export interface ProgressState {
  readonly done: number;
  /** Without a total there is no bar and no estimate. */
  readonly total?: number | undefined;
  /** Text to append, for example the name of the current node. */
  readonly detail?: string | undefined;
}

const BAR_COLUMNS = 20;

/** For example `copying lists: 25% 50/200 lists, about 30 s left`. */
export const progressLine = (task: Task, state: ProgressState, elapsedMs: number): string =>
  `${task.label}: ${summaryOf(task, state, elapsedMs)}`;

/** Like `progressLine`, with a bar. The text is cut to fit `columns`, because a wrapped line cannot be erased. */
export function progressBar(task: Task, state: ProgressState, elapsedMs: number, columns: number): string {
  const share = shareOf(state);
  const bar = share === null ? '' : `[${'#'.repeat(Math.floor(share * BAR_COLUMNS)).padEnd(BAR_COLUMNS, '-')}] `;
  return `${task.label} ${bar}${summaryOf(task, state, elapsedMs)}`.slice(0, columns - 1);
}

const shareOf = ({ done, total }: ProgressState): number | null => (total ? Math.min(1, done / total) : null);

function summaryOf({ unit }: Task, state: ProgressState, elapsedMs: number): string {
  const share = shareOf(state);
  const percent = share !== null && `${Math.floor(100 * share)}%`;
  const count = unit !== undefined && `${Math.floor(state.done)}${state.total ? `/${Math.ceil(state.total)}` : ''} ${unit}`;
  const time = share && share < 1 ? `about ${timeOf((elapsedMs * (1 - share)) / share)} left` : `${timeOf(elapsedMs)} so far`;
  return [[percent, count].filter(Boolean).join(' '), time, state.detail].filter(Boolean).join(', ');
}

function timeOf(ms: number): string {
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  return seconds < 7200 ? `${Math.round(seconds / 60)} min` : `${(seconds / 3600).toFixed(1)} h`;
}

/** Builds the summary of a row store that is tested without a node. */
import { nodeId } from '@app/contracts';
import { RowSummary, SUMMARY_SETTINGS, type RowSummaryPorts } from '../node/summary/row-summary.js';
import { BackgroundScheduler } from '../node/background/background-scheduler.js';
import { Containment } from '../node/containment.js';
import { TableWalker } from '../node/walk/table-walker.js';

type Required = 'engine' | 'rows' | 'hasher' | 'hashKey' | 'clock';

/** Uses small steps, so that a scan of a few rows spans several event loop iterations. */
export function summaryOf(ports: Pick<RowSummaryPorts, Required> & Partial<RowSummaryPorts>): RowSummary {
  const { engine, clock, scheduler = new BackgroundScheduler(clock) } = ports;
  return new RowSummary(
    {
      self: nodeId('a1'),
      ring: () => null,
      countedTables: ['favorites'],
      hasVoteForAll: () => true,
      damagedRows: () => [],
      isAwaited: () => false,
      isMeasured: () => true,
      scheduler,
      walker: new TableWalker({ engine, scheduler, clock, contain: new Containment().contain }),
      ...ports,
    },
    { ...SUMMARY_SETTINGS, stepBytes: 4_096 },
  );
}

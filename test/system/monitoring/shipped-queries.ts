/** The queries of the shipped Grafana dashboard. */
import { readSource } from '../../repository/source-tree.js';

interface Panel {
  readonly title: string;
  readonly targets?: readonly { readonly expr: string }[];
}

export interface ShippedQuery {
  readonly panel: string;
  readonly query: string;
}

export function shippedQueries(): ShippedQuery[] {
  const { panels } = JSON.parse(readSource('monitoring/dashboard.json').text) as { panels: readonly Panel[] };
  return panels.flatMap(({ title, targets = [] }) => targets.map(({ expr }) => ({ panel: title, query: expr })));
}

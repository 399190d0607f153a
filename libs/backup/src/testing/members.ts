import { nodeId, zoneId, type RingMember } from '@app/contracts';

export const memberOf = (node: string, zone: string): RingMember => ({
  node: nodeId(node),
  zone: zoneId(`zone-${zone}`),
  region: 'local',
  host: '127.0.0.1',
  port: 1,
  weight: 1,
});

import { nodeId, zoneId, type RingMember } from '@app/contracts';

export const memberOf = (node: string, zone: string, port: number = 1): RingMember => ({
  node: nodeId(node),
  zone: zoneId(`zone-${zone}`),
  region: 'local',
  host: '127.0.0.1',
  port,
  weight: 1,
});

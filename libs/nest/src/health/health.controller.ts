import { Get, Inject, Optional, SetMetadata } from '@nestjs/common';
import { z } from 'zod';
import { TriptychError } from '@app/contracts';
import type { GatewayConfiguration } from '@app/environment';
import { LiveSettings } from '@app/settings';
import { CONFIGURATION } from '../configuration/gateway-options.js';
import { ProtocolController } from '../http/protocol-controller.js';
import { Operation } from '../request/operation.js';
import { ProcessName } from '../tokens.js';
import { Readiness } from './readiness.js';

const Health = z
  .strictObject({ status: z.enum(['live', 'ready']), zone: z.string(), gateway: z.string() })
  .meta({ id: 'Health' });
type Health = z.output<typeof Health>;
const RegionHealth = Health.extend({ region: z.string().optional() }).meta({ id: 'RegionHealth' });

/** The key that guards read if they follow Nest's guide to authentication. Some read it from the class, and some from the method. */
const IsPublic = SetMetadata('isPublic', true);

/** Health checks for process managers, load balancers and DNS. */
// This is `@SkipThrottle()` of @nestjs/throttler, which an application cannot add here. A throttled probe would remove the gateway.
@SetMetadata('THROTTLER:SKIPdefault', true)
@IsPublic
@ProtocolController('health')
export class HealthController {
  constructor(
    private readonly process: ProcessName,
    private readonly readiness: Readiness,
    private readonly settings: LiveSettings,
    @Optional() @Inject(CONFIGURATION) private readonly configuration?: GatewayConfiguration,
  ) {}

  @Get('live')
  @IsPublic
  @Operation({ summary: 'Succeeds while the process is running', output: Health })
  getLiveness(): Health {
    return { status: 'live', zone: this.process.zone, gateway: this.process.name };
  }

  @Get('ready')
  @IsPublic
  @Operation({
    summary:
      'Succeeds if the gateway can serve requests: it knows the ring, can read lists at a quorum, and is neither starting nor ' +
      'shutting down',
    output: Health,
    refusals: [503],
  })
  getReadiness(): Health {
    const reason = this.readiness.notReadyReason();
    if (reason !== null) throw reason;
    return { ...this.getLiveness(), status: 'ready' };
  }

  /** Replication lag never fails this check, because the loss of one region also ages the watermarks of the regions that survive. */
  @Get('region')
  @IsPublic
  @Operation({
    summary:
      'Succeeds if devices may be sent to this region: the gateway is ready, and the region is neither joining nor drained',
    output: RegionHealth,
    refusals: [503],
  })
  getRegionHealth(): z.output<typeof RegionHealth> {
    if (this.settings.current.isDrained) throw new TriptychError('STORE_DRAINING', 'this region is drained');
    return { ...this.getReadiness(), region: this.configuration?.region };
  }
}

import { type CanActivate, type ExecutionContext, Injectable, UnauthorizedException } from '@nestjs/common';
import { Reflector } from '@nestjs/core';
import type { Principal } from '@triptych-queue/triptych/nest';
import { createLocalJWKSet, jwtVerify } from 'jose';

/** A stand-in for the authentication that an existing application already has. */
@Injectable()
export class TokenGuard implements CanActivate {
  private readonly keys = createLocalJWKSet(JSON.parse(process.env.SHOP_KEYS!));

  constructor(private readonly reflector: Reflector) {}

  async canActivate(execution: ExecutionContext): Promise<boolean> {
    const request = execution.switchToHttp().getRequest<{ headers: { authorization?: string }; principal?: Principal }>();
    if (this.reflector.get<boolean>('isPublic', execution.getHandler())) return true;
    const token = request.headers.authorization?.replace(/^Bearer /, '') ?? '';
    const rules = { issuer: process.env.SHOP_ISSUER!, audience: process.env.SHOP_AUDIENCE!, requiredClaims: ['sub'] };
    const { payload } = await jwtVerify(token, this.keys, rules).catch(() => Promise.reject(new UnauthorizedException()));
    const isService = Array.isArray(payload.roles) && payload.roles.includes('triptych-service');
    request.principal = { kind: isService ? 'service' : 'device', name: payload.sub! };
    return true;
  }
}

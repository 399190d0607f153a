import { Body, Controller, Module, Post, ValidationPipe } from '@nestjs/common';
import { APP_PIPE } from '@nestjs/core';
import { ApiCreatedResponse, ApiProperty } from '@nestjs/swagger';
import { IsInt } from 'class-validator';

class LoanDto {
  @ApiProperty({ example: 14 })
  @IsInt()
  days!: number;
}

@Controller('loans')
class LoansController {
  @Post()
  @ApiCreatedResponse({ type: LoanDto })
  lend(@Body() loan: LoanDto) {
    return loan;
  }
}

@Module({ controllers: [LoansController], providers: [{ provide: APP_PIPE, useValue: new ValidationPipe({ whitelist: true }) }] })
export class LoansModule {}

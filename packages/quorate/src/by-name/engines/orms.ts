export * from '@quorate/engines/orms';

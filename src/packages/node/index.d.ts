export interface Ackdrop {
  /** The address for SDKs, and for the admin API. It names the scope. */
  url: string
  /** The variables that lead a program here, as `ackdrop env` prints them. */
  env: Record<string, string>
  /** For Stripe's SDK in the test's own process: `new Stripe(ackdrop.env.STRIPE_API_KEY, ackdrop.stripeConfig)`. */
  stripeConfig: { protocol: 'http' | 'https'; host: string; port: number }
  lose(provider: string, rule?: object): Promise<void>
  fault(rule: object): Promise<void>
  trigger(event: string, fields?: TriggerFields): Promise<Record<string, any>>
  count(name: string): Promise<number>
  expect(expectations: string | string[], times?: { timeout?: string; settle?: string; watch?: string }): Promise<void>
  reset(): Promise<void>
}

export interface TriggerFields {
  customer?: string
  email?: string
  amount?: number
  currency?: string
  price?: string
  subscription?: string
  billing_reason?: 'subscription_create' | 'subscription_cycle' | 'subscription_update'
  new_price?: string
  client_reference_id?: string
  metadata?: Record<string, string>
  copies?: number
  shuffle?: boolean
  deliver?: boolean
  api_version?: string
}

export interface Options {
  /** Whether a test fails, and does not only warn, if one of its fault rules never fired. The default is ACKDROP_STRICT. */
  strict?: boolean
}

export function useAckdrop(t: { after(run: () => Promise<void>): void; passed: boolean }, options?: Options): Promise<Ackdrop>

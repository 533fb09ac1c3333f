//! The hosts and routes of release d63206b. `tests/project/compat` checks them against recordings of that release.

/// The mocks that rejected a request for which they had no route, so that none of their counts got another name.
pub(super) const UNCHANGED: [&str; 4] = ["stripe", "orders", "webhook", "mailpit"];

#[derive(Debug)]
pub(super) struct ReleasedMock {
    pub(super) name: &'static str,
    pub(super) hosts: &'static [&'static str],
    /// The first that matches counts.
    pub(super) routes: &'static [ReleasedRoute],
}

#[derive(Debug)]
pub(super) struct ReleasedRoute {
    pub(super) method: &'static str,
    /// Without a slash at its end.
    pub(super) path: &'static str,
    pub(super) operation: &'static str,
    /// The effect of each request, if some of them have another one today.
    pub(super) effect: Option<&'static str>,
}

const fn route(method: &'static str, path: &'static str, operation: &'static str) -> ReleasedRoute {
    ReleasedRoute {
        method,
        path,
        operation,
        effect: None,
    }
}

impl ReleasedRoute {
    const fn with_effect(self, effect: &'static str) -> Self {
        Self {
            effect: Some(effect),
            ..self
        }
    }
}

#[rustfmt::skip]
pub(super) static RELEASED: &[ReleasedMock] = &[
    ReleasedMock { name: "adyen", hosts: &["checkout-test.adyen.com", "*-checkout-live.adyenpayments.com"], routes: &[
        route("POST", "/*/payments", "payments.create"),
    ] },
    ReleasedMock { name: "airtable", hosts: &["api.airtable.com"], routes: &[
        route("POST", "/v0/*/*", "records.create"),
        route("PATCH", "/v0/*/*/*", "records.update"),
        route("GET", "/v0/*/*", "records.list"),
        route("GET", "/v0/*/*/*", "records.retrieve"),
    ] },
    ReleasedMock { name: "anthropic", hosts: &["api.anthropic.com"], routes: &[
        route("POST", "/v1/messages", "messages.create"),
    ] },
    ReleasedMock { name: "brevo", hosts: &["api.brevo.com", "api.sendinblue.com"], routes: &[
        route("POST", "/v3/smtp/email", "email.send"),
        route("GET", "/v3/smtp/emails", "email.list"),
        route("GET", "/v3/account", "account.retrieve"),
    ] },
    ReleasedMock { name: "discord", hosts: &["discord.com", "discordapp.com"], routes: &[
        route("POST", "/api/webhooks/*/*", "webhooks.execute"),
        route("POST", "/api/*/channels/*/messages", "messages.create"),
    ] },
    ReleasedMock { name: "gemini", hosts: &["generativelanguage.googleapis.com"], routes: &[
        route("POST", "/*/models/*", "models.call").with_effect("completion"),
        route("GET", "/*/models/*", "models.retrieve"),
    ] },
    ReleasedMock { name: "google", hosts: &[
        "www.googleapis.com", "oauth2.googleapis.com", "sheets.googleapis.com", "gmail.googleapis.com",
        "drive.googleapis.com", "calendar.googleapis.com",
    ], routes: &[
        route("POST", "/token", "oauth2.token"),
        route("POST", "/oauth2/v4/token", "oauth2.token"),
        route("POST", "/v4/spreadsheets", "sheets.spreadsheets.create"),
        route("GET", "/v4/spreadsheets/*", "sheets.spreadsheets.get"),
        route("POST", "/v4/spreadsheets/*:batchUpdate", "sheets.spreadsheets.batchUpdate"),
        route("GET", "/v4/spreadsheets/*/values:batchGet", "sheets.spreadsheets.values.batchGet"),
        route("POST", "/v4/spreadsheets/*/values:batchUpdate", "sheets.spreadsheets.values.batchUpdate"),
        route("POST", "/v4/spreadsheets/*/values:batchClear", "sheets.spreadsheets.values.batchClear"),
        route("GET", "/v4/spreadsheets/*/values/*", "sheets.spreadsheets.values.get"),
        route("PUT", "/v4/spreadsheets/*/values/*", "sheets.spreadsheets.values.update"),
        route("POST", "/v4/spreadsheets/*/values/*:append", "sheets.spreadsheets.values.append"),
        route("POST", "/v4/spreadsheets/*/values/*:clear", "sheets.spreadsheets.values.clear"),
        route("POST", "/gmail/v1/users/*/messages/send", "gmail.users.messages.send"),
        route("POST", "/upload/gmail/v1/users/*/messages/send", "gmail.users.messages.send"),
        route("GET", "/gmail/v1/users/*/messages", "gmail.users.messages.list"),
        route("GET", "/gmail/v1/users/*/messages/*", "gmail.users.messages.get"),
        route("POST", "/gmail/v1/users/*/messages/*/modify", "gmail.users.messages.modify"),
        route("POST", "/gmail/v1/users/*/messages/*/trash", "gmail.users.messages.trash"),
        route("DELETE", "/gmail/v1/users/*/messages/*", "gmail.users.messages.delete"),
        route("GET", "/gmail/v1/users/*/profile", "gmail.users.getProfile"),
        route("POST", "/drive/v3/files", "drive.files.create"),
        route("POST", "/upload/drive/v3/files", "drive.files.create"),
        route("PUT", "/upload/drive/v3/files", "drive.files.create"),
        route("POST", "/drive/v3/files/*/copy", "drive.files.copy"),
        route("GET", "/drive/v3/files", "drive.files.list"),
        route("GET", "/drive/v3/files/*", "drive.files.get"),
        route("PATCH", "/drive/v3/files/*", "drive.files.update"),
        route("PATCH", "/upload/drive/v3/files/*", "drive.files.update"),
        route("DELETE", "/drive/v3/files/*", "drive.files.delete"),
        route("POST", "/calendar/v3/calendars/*/events", "calendar.events.insert"),
        route("GET", "/calendar/v3/calendars/*/events", "calendar.events.list"),
        route("GET", "/calendar/v3/calendars/*/events/*", "calendar.events.get"),
        route("PATCH", "/calendar/v3/calendars/*/events/*", "calendar.events.patch"),
        route("PUT", "/calendar/v3/calendars/*/events/*", "calendar.events.update"),
        route("DELETE", "/calendar/v3/calendars/*/events/*", "calendar.events.delete"),
    ] },
    ReleasedMock { name: "hubspot", hosts: &["api.hubapi.com", "api.hubspot.com"], routes: &[
        route("POST", "/crm/v3/objects/contacts", "contacts.create"),
        route("PATCH", "/crm/v3/objects/contacts/*", "contacts.update"),
        route("GET", "/crm/v3/objects/contacts/*", "contacts.retrieve"),
        route("POST", "/crm/v3/objects/contacts/search", "contacts.search"),
        route("GET", "/account-info/v3/details", "account.retrieve"),
    ] },
    ReleasedMock { name: "mailgun", hosts: &["api.mailgun.net", "api.eu.mailgun.net"], routes: &[
        route("POST", "/v3/*/messages", "emails.send"),
        route("GET", "/v3/*/events", "events.list"),
        route("GET", "/v3/domains", "domains.list"),
    ] },
    ReleasedMock { name: "notion", hosts: &["api.notion.com"], routes: &[
        route("POST", "/v1/pages", "pages.create"),
        route("PATCH", "/v1/pages/*", "pages.update"),
        route("PATCH", "/v1/blocks/*/children", "blocks.append"),
        route("GET", "/v1/databases/*", "databases.retrieve"),
        route("POST", "/v1/databases/*/query", "databases.query"),
        route("POST", "/v1/search", "search"),
    ] },
    ReleasedMock { name: "openai", hosts: &[
        "api.openai.com", "*.openai.azure.com", "openrouter.ai", "api.deepseek.com",
        "api.groq.com", "api.mistral.ai", "api.x.ai",
    ], routes: &[
        route("POST", "**/chat/completions", "chat.completions.create"),
        route("POST", "**/completions", "completions.create"),
        route("POST", "**/responses", "responses.create"),
        route("GET", "**/responses/*", "responses.retrieve"),
        route("POST", "**/embeddings", "embeddings.create"),
        route("GET", "**/models", "models.list"),
        route("GET", "**/models/*", "models.retrieve"),
    ] },
    ReleasedMock { name: "paypal", hosts: &[
        "api-m.paypal.com", "api-m.sandbox.paypal.com", "api.paypal.com", "api.sandbox.paypal.com",
    ], routes: &[
        route("POST", "/v2/checkout/orders", "orders.create").with_effect("order"),
        route("POST", "/v2/checkout/orders/*/capture", "orders.capture"),
        route("GET", "/v2/checkout/orders/*", "orders.retrieve"),
    ] },
    ReleasedMock { name: "postmark", hosts: &["api.postmarkapp.com"], routes: &[
        route("POST", "/email", "email.send"),
        route("POST", "/email/withTemplate", "email.send"),
        route("POST", "/email/batch", "email.batch"),
        route("GET", "/messages/outbound/*/details", "messages.retrieve"),
        route("GET", "/messages/outbound", "messages.list"),
        route("GET", "/server", "server.retrieve"),
    ] },
    ReleasedMock { name: "resend", hosts: &["api.resend.com"], routes: &[
        route("POST", "/emails", "emails.send"),
        route("POST", "/emails/batch", "emails.batch"),
        route("GET", "/emails/*", "emails.retrieve"),
        route("GET", "/emails", "emails.list"),
    ] },
    ReleasedMock { name: "sendgrid", hosts: &["api.sendgrid.com", "api.eu.sendgrid.com"], routes: &[
        route("POST", "/v3/mail/send", "mail.send"),
        route("GET", "/v3/messages", "messages.list"),
        route("GET", "/v3/scopes", "scopes.list"),
    ] },
    ReleasedMock { name: "ses", hosts: &["email.*.amazonaws.com", "email-fips.*.amazonaws.com"], routes: &[
        route("POST", "/v2/email/outbound-emails", "emails.send"),
        route("POST", "/v2/email/outbound-bulk-emails", "emails.bulk"),
        route("POST", "", "actions.call"),
    ] },
    ReleasedMock { name: "slack", hosts: &["slack.com", "www.slack.com"], routes: &[
        route("POST", "/api/chat.postMessage", "chat.postMessage"),
        route("ANY", "/api/conversations.create", "conversations.create"),
        route("ANY", "/api/auth.test", "auth.test"),
        route("ANY", "/api/conversations.list", "conversations.list"),
        route("ANY", "/api/conversations.history", "conversations.history"),
        route("ANY", "/api/users.list", "users.list"),
        route("ANY", "/api/users.info", "users.info"),
        route("ANY", "/api/search.messages", "search.messages"),
        route("POST", "/api/search.*", "others"),
        route("POST", "/api/*.get", "others"),
        route("POST", "/api/*.history", "others"),
        route("POST", "/api/*.info", "others"),
        route("POST", "/api/*.list", "others"),
        route("POST", "/api/*.lookupByEmail", "others"),
        route("POST", "/api/*.members", "others"),
        route("POST", "/api/*.replies", "others"),
        route("POST", "/api/*.test", "others"),
        route("POST", "/api/*", "others").with_effect("request"),
    ] },
    ReleasedMock { name: "square", hosts: &["connect.squareup.com", "connect.squareupsandbox.com"], routes: &[
        route("POST", "/v2/payments", "payments.create"),
        route("GET", "/v2/payments/*", "payments.retrieve"),
        route("GET", "/v2/payments", "payments.list"),
    ] },
    ReleasedMock { name: "telegram", hosts: &["api.telegram.org"], routes: &[
        route("ANY", "/bot*/sendMessage", "sendMessage"),
        route("ANY", "/bot*/send*", "send"),
        route("ANY", "/bot*/getMe", "getMe"),
        route("ANY", "/bot*/getUpdates", "getUpdates"),
        route("ANY", "/bot*/getChat", "getChat"),
        route("ANY", "/bot*/getFile", "getFile"),
        route("ANY", "/bot*/getWebhookInfo", "getWebhookInfo"),
        route("ANY", "/bot*/get*", "others"),
        route("ANY", "/bot*/*", "others").with_effect("request"),
    ] },
    ReleasedMock { name: "twilio", hosts: &["api.twilio.com", "api.*.twilio.com"], routes: &[
        route("POST", "/2010-04-01/Accounts/*/Messages.json", "messages.create"),
        route("GET", "/2010-04-01/Accounts/*/Messages/*.json", "messages.retrieve"),
        route("GET", "/2010-04-01/Accounts/*/Messages.json", "messages.list"),
        route("POST", "/2010-04-01/Accounts/*/Calls.json", "calls.create"),
        route("GET", "/2010-04-01/Accounts/*.json", "accounts.retrieve"),
    ] },
];

"""Lost: the job is marked done first, so its second try sends nothing and reports success."""

from shop import ORDER, claim, mail

if claim("done"):
    mail(f"Receipt {ORDER}")

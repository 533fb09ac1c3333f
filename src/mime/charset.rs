//! Charsets by name, and their conversion to UTF-8.

use std::borrow::Cow;

use encoding_rs::{BIG5, EUC_JP, EUC_KR, Encoding, GBK, ISO_2022_JP, SHIFT_JIS, UTF_8, WINDOWS_1252};
use mail_parser::decoders::charsets::map::charset_decoder;

/// Finds a charset by one of its standard names, or by a name that Python, Java or Windows writes.
pub(crate) fn find(name: &str) -> Option<&'static Encoding> {
    let name = name.trim().to_ascii_lowercase().replace('_', "-");
    Some(match name.as_str() {
        // Clients that say ASCII and send more than that send UTF-8.
        "" | "us-ascii" | "ascii" => UTF_8,
        "latin-1" => WINDOWS_1252,
        "cp932" | "shiftjis" | "shift-jisx0213" | "shift-jis-2004" => SHIFT_JIS,
        "eucjp" => EUC_JP,
        "iso2022-jp" | "iso-2022-jp-1" | "iso-2022-jp-2" | "iso-2022-jp-ext" | "cp50220" | "cp50221" => ISO_2022_JP,
        "cp936" | "ms936" | "euc-cn" | "eucgb2312-cn" => GBK,
        "cp950" | "ms950" | "big5-tw" | "big5hkscs" => BIG5,
        "cp949" | "ms949" | "euckr" | "uhc" | "x-windows-949" | "ks-c-5601-1987" => EUC_KR,
        name => Encoding::for_label_no_replacement(name.as_bytes())?,
    })
}

/// Converts text to UTF-8, without its byte order mark. Returns `None` if the charset is unknown or the bytes are not valid in it.
pub(crate) fn to_utf8<'b>(name: &str, bytes: &'b [u8]) -> Option<Cow<'b, str>> {
    let (charset, mark) = Encoding::for_bom(bytes).or_else(|| Some((find(name)?, 0)))?;
    charset.decode_without_bom_handling_and_without_replacement(&bytes[mark..])
}

/// Returns a header in which encoded words and parameters name their charsets as `mail-parser` knows them.
pub(crate) fn with_standard_names(header: &[u8]) -> Cow<'_, [u8]> {
    let (mut renamed, mut copied) = (Vec::new(), 0);
    // `=?name?` begins an encoded word, and `*=name'` a parameter.
    for at in memchr::memchr_iter(b'=', header) {
        let (begin, end_mark) = match (&header[..at], &header[at + 1..]) {
            (_, [b'?', ..]) => (at + 2, b'?'),
            ([.., b'*'], _) => (at + 1, b'\''),
            _ => continue,
        };
        let is_in_name = |byte: &&u8| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'_');
        let end = begin + header[begin..].iter().take_while(is_in_name).count();
        let name = &header[begin..end];
        if header.get(end) == Some(&end_mark)
            && charset_decoder(name).is_none()
            && let Some(charset) = str::from_utf8(name)
                .ok()
                .and_then(find)
                .filter(|charset| *charset != UTF_8)
        {
            renamed.extend([&header[copied..begin], charset.name().as_bytes()].concat());
            copied = end;
        }
    }
    if copied == 0 {
        return header.into();
    }
    renamed.extend_from_slice(&header[copied..]);
    renamed.into()
}

#[cfg(test)]
mod tests {
    use super::to_utf8;

    #[test]
    fn text_is_converted_only_if_nothing_is_lost() {
        assert_eq!(to_utf8("Shift_JIS", b"\x90\xbf\x8b\x81").as_deref(), Some("請求"));
        assert_eq!(to_utf8("cp949", b"\xbf\xb5").as_deref(), Some("영"));
        assert_eq!(to_utf8("ks_c_5601-1987", b"\xbf\xb5").as_deref(), Some("영"));
        assert_eq!(to_utf8("utf-16", b"\xfe\xff\0a").as_deref(), Some("a"));
        assert_eq!(to_utf8("us-ascii", "ü".as_bytes()).as_deref(), Some("ü"));
        assert_eq!(to_utf8("shift_jis", b"\x90"), None);
        assert_eq!(to_utf8("x-unknown", b"a"), None);
    }
}
